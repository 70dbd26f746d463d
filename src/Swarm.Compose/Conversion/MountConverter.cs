// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core;
using Swarm.Core.Internal;
using MountType = Swarm.Api.Mount.Types.Type;
using Propagation = Swarm.Api.Mount.Types.BindOptions.Types.Propagation;

namespace Swarm.Compose;

/// <summary>Converts container mounts.</summary>
internal static class MountConverter
{
    private const string Kind = "volume";
    private const string EngineSocket = "/var/run/docker.sock";

    /// <summary>Converts a mount.</summary>
    /// <param name="mount">The normalized mount definition.</param>
    /// <param name="names">Resolves object names within the stack.</param>
    /// <param name="scope">Collects warnings.</param>
    /// <returns>The mount for the spec.</returns>
    /// <exception cref="Swarm.Core.SwarmException">The volume is undefined, or an option does not apply to the mount type.</exception>
    public static Mount Convert(ComposeMap mount, StackNames names, ComposeScope scope)
    {
        if (mount.Find("type") is ComposeScalar { Text: "image" } image)
        {
            throw image.Reject("services cannot mount images: copy the files into the service's image, or use configs");
        }

        MountType type = Enum.Parse<MountType>(mount.Text("type"), ignoreCase: true);
        RequireOptions(mount, "bind", type is MountType.Bind or MountType.Npipe);
        RequireOptions(mount, "volume", type == MountType.Volume);
        RequireOptions(mount, "tmpfs", type == MountType.Tmpfs);
        RequireOptions(mount, "image", isPossible: false);
        var converted = new Mount
        {
            Type = type,
            Source = mount.Text("source"),
            Target = mount.Text("target"),
            Readonly = mount.Flag("read_only"),
            Consistency = mount.Word("consistency", Mount.Types.Consistency.Default),
        };
        if (type == MountType.Bind && converted.Source == EngineSocket)
        {
            scope.Warn(
                mount.At,
                "this socket exposes the cluster only on nodes that run 'swarmd --docker-api ADDRESS'. On other nodes, it belongs to the "
                    + "Docker Engine, which is unaware of the cluster"
            );
        }

        switch (type)
        {
            case MountType.Volume when converted.Source.Length > 0:
                SetVolume(mount, converted, names);
                break;
            case MountType.Volume when mount.Map("volume") is { Entries: [var option, ..] }:
                scope.Warn(option.At, "this key is ignored: an anonymous volume has no options, as with docker stack deploy");
                break;
            case MountType.Cluster:
                converted.Source = GetClusterVolume(mount, names);
                break;
            case MountType.Tmpfs when converted.Source.Length > 0:
                throw mount.Reject("a tmpfs mount cannot have a source: remove this key");
            case MountType.Tmpfs when mount.Map("tmpfs") is { } options:
                converted.TmpfsOptions = new Mount.Types.TmpfsOptions
                {
                    SizeBytes = options.Parse("size", SpecParser.ParseBytes, 0L),
                    Mode = options.Parse("mode", static mode => ComposeText.ParseMode(mode, ComposeText.MaxMode), 0U),
                };
                break;
            case MountType.Bind or MountType.Npipe when mount.Map("bind") is { } options:
                // An empty mapping is equivalent to no options.
                Mount.Types.BindOptions bind = ConvertBind(options);
                converted.BindOptions = bind.Equals(new Mount.Types.BindOptions()) ? null : bind;
                break;
        }

        return converted;
    }

    /// <summary>Gets the name of a cluster volume.</summary>
    /// <param name="mount">The normalized definition of a <c>cluster</c> mount.</param>
    /// <param name="names">Resolves object names within the stack.</param>
    /// <returns>The volume's name in the cluster, or <c>group:NAME</c> for any volume in a group.</returns>
    /// <exception cref="Swarm.Core.SwarmException">The file does not define the volume.</exception>
    public static string GetClusterVolume(ComposeMap mount, StackNames names)
    {
        string source = mount.Text("source");
        if (source.Length == 0)
        {
            throw mount.Reject("the volume name is missing: add the source key");
        }

        if (source.StartsWith(ClusterVolumes.GroupPrefix, StringComparison.Ordinal))
        {
            return source;
        }

        return names.GetName(mount.At, Kind, source);
    }

    private static Mount.Types.BindOptions ConvertBind(ComposeMap options)
    {
        var bind = new Mount.Types.BindOptions
        {
            Propagation = options.Word("propagation", Propagation.Rprivate),
            Createmountpoint = options.Flag("create_host_path"),
        };
        SpecParser.SetRecursion(bind, options.Text("recursive"));
        return bind;
    }

    private static void RequireOptions(ComposeMap mount, string section, bool isPossible)
    {
        if (!isPossible && mount.Find(section) is { } options)
        {
            throw options.Reject($"these options apply only to mounts of type {section}, not {mount.Text("type")}");
        }
    }

    private static void SetVolume(ComposeMap mount, Mount converted, StackNames names)
    {
        string key = converted.Source;
        ComposeMap definition = names.Find(mount.At, Kind, key);
        ComposeMap given = mount.Map("volume") ?? ComposeMap.Empty;
        var options = new Mount.Types.VolumeOptions { Nocopy = given.Flag("nocopy"), Subpath = given.Text("subpath") };
        converted.Source = names.GetName(key, definition);
        converted.VolumeOptions = options;
        if (StackNames.IsExternal(definition))
        {
            return;
        }

        // The nodes create the volume with these labels and this driver.
        StackNames.AddAll(options.Labels, given.Map("labels"));
        names.AddLabels(options.Labels, definition.Map("labels"));
        if (definition.Text("driver").Length > 0 || definition.Map("driver_opts") is not null)
        {
            options.DriverConfig = StackNames.ToDriver(definition.Text("driver"), definition.Map("driver_opts"));
        }
    }
}
