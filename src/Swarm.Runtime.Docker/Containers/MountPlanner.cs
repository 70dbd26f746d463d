// SPDX-License-Identifier: Apache-2.0
#nullable disable warnings // The client's models have no nullable annotations, but almost all fields can be null.
using System.Globalization;
using System.Text.Json;
using Docker.DotNet.Models;
using Swarm.Core.Internal;
using Swarm.Runtime.Internal;
using EngineBindOptions = Docker.DotNet.Models.BindOptions;
using EngineDriver = Docker.DotNet.Models.Driver;
using EngineMount = Docker.DotNet.Models.Mount;
using EngineTmpfsOptions = Docker.DotNet.Models.TmpfsOptions;
using EngineVolumeOptions = Docker.DotNet.Models.VolumeOptions;
using MountType = Swarm.Api.Mount.Types.Type;

namespace Swarm.Runtime.Docker.Containers;

/// <summary>Validates a spec's mounts and converts them to the engine's format.</summary>
internal static class MountPlanner
{
    /// <summary>Validates and converts a mount for engines with API 1.25 or later.</summary>
    /// <exception cref="TaskControllerException">Fatal: the mount is invalid.</exception>
    public static EngineMount Plan(Api.Mount mount, TaskTemplate template)
    {
        string source = template.Expand(mount.Source, "a mount source");
        string target = template.Expand(mount.Target, "a mount target");
        Check(mount, source, target);
        return new EngineMount
        {
            Type = mount.Type switch
            {
                MountType.Bind => "bind",
                MountType.Volume => "volume",
                MountType.Tmpfs => "tmpfs",
                _ => "npipe",
            },
            Source = source.Length > 0 ? source : null,
            Target = target,
            ReadOnly = mount.Readonly,
            BindOptions = mount.Type == MountType.Bind && mount.BindOptions is { } bind ? Bind(bind) : null,
            VolumeOptions = mount.Type == MountType.Volume && mount.VolumeOptions is { } volume ? Volume(volume, template) : null,
            TmpfsOptions = mount.Type == MountType.Tmpfs && mount.TmpfsOptions is { } tmpfs ? Tmpfs(tmpfs) : null,
        };
    }

    /// <summary>Adds mounts in the format used before API 1.25: SOURCE:TARGET:OPTIONS, with a separate field for tmpfs.</summary>
    public static void PutAsBinds(IEnumerable<EngineMount> mounts, CreateContainerParameters create)
    {
        foreach (EngineMount mount in mounts)
        {
            if (mount.Type == "tmpfs")
            {
                (create.HostConfig.Tmpfs ??= new SortedDictionary<string, string>(StringComparer.Ordinal))[mount.Target] =
                    FormatTmpfsOptions(mount);
                continue;
            }

            if (mount.Source is null)
            {
                (create.Volumes ??= new SortedDictionary<string, EmptyStruct>(StringComparer.Ordinal))[mount.Target] = new EmptyStruct();
                continue;
            }

            if (mount.Source.Contains(':', StringComparison.Ordinal) || mount.Target.Contains(':', StringComparison.Ordinal))
            {
                throw new TaskControllerException(
                    $"mount of '{mount.Source}' at '{mount.Target}': a path with a colon requires Docker Engine API 1.25 or newer"
                );
            }

            string[] options =
            [
                .. mount.ReadOnly == true ? ["ro"] : Array.Empty<string>(),
                .. mount.BindOptions?.Propagation is { Length: > 0 } propagation ? [propagation] : Array.Empty<string>(),
                .. mount.VolumeOptions?.NoCopy == true ? ["nocopy"] : Array.Empty<string>(),
            ];
            (create.HostConfig.Binds ??= []).Add(
                $"{mount.Source}:{mount.Target}" + (options.Length > 0 ? ":" + string.Join(',', options) : "")
            );
        }
    }

    private static void Check(Api.Mount mount, string source, string target)
    {
        string at = $"mount at '{target}'";
        bool isAbsolute = source.StartsWith('/') || (source.Length > 2 && source[1] == ':' && source[2] is '\\' or '/');
        string? wrong = mount.Type switch
        {
            MountType.Bind when !isAbsolute => $"a bind mount requires an absolute host path as its source, not '{source}'",
            MountType.Volume when isAbsolute =>
                $"a volume requires a name as its source, not the path '{source}'. Use a bind mount for a path",
            MountType.Tmpfs when source.Length > 0 => $"a tmpfs mount cannot have a source. Remove '{source}'",
            MountType.Npipe when source.Length == 0 => "a named pipe requires a source",
            < MountType.Bind or > MountType.Cluster => $"the type {(int)mount.Type} is unknown",
            _ => FindMismatchedOptions(mount),
        };
        if (mount.Type != MountType.Npipe && !target.StartsWith('/') && !(target.Length > 2 && target[1] == ':'))
        {
            wrong = "the target must be an absolute path";
        }

        if (wrong is not null)
        {
            throw new TaskControllerException($"{at}: {wrong}");
        }
    }

    private static string? FindMismatchedOptions(Api.Mount mount)
    {
        // The Docker Engine ignores other mismatched options.
        bool bind = mount.Type != MountType.Bind && mount.BindOptions is { } b && !b.Equals(new Api.Mount.Types.BindOptions());
        bool volume = mount.Type == MountType.Bind && mount.VolumeOptions is { } v && !v.Equals(new Api.Mount.Types.VolumeOptions());
        string? options;
        if (bind)
        {
            options = "a bind";
        }
        else if (volume)
        {
            options = "a volume";
        }
        else
        {
            options = null;
        }

        return options is null ? null : $"it has options for {options}, but its type is {mount.Type.ToString().ToLowerInvariant()}";
    }

    private static EngineBindOptions Bind(Api.Mount.Types.BindOptions options) =>
        new()
        {
            Propagation = options.Propagation.ToString().ToLowerInvariant(),
            NonRecursive = options.Nonrecursive ? true : null,
            CreateMountpoint = options.Createmountpoint ? true : null,
            ReadOnlyNonRecursive = options.Readonlynonrecursive ? true : null,
            ReadOnlyForceRecursive = options.Readonlyforcerecursive ? true : null,
        };

    private static EngineVolumeOptions Volume(Api.Mount.Types.VolumeOptions options, TaskTemplate template) =>
        new()
        {
            NoCopy = options.Nocopy,
            Labels = options.Labels.Count > 0 ? Expand(options.Labels, "a volume label", template) : null,
            Subpath = options.Subpath.Length > 0 ? options.Subpath : null,
            DriverConfig = options.DriverConfig is { } driver
                ? new EngineDriver { Name = driver.Name, Options = Expand(driver.Options, "a volume option", template) }
                : null,
        };

    private static SortedDictionary<string, string> Expand(IDictionary<string, string> map, string what, TaskTemplate template)
    {
        var result = new SortedDictionary<string, string>(StringComparer.Ordinal);
        foreach ((string key, string value) in map)
        {
            result[key] = template.Expand(value, $"{what} {key}");
        }

        return result;
    }

    /// <summary>Returns whether a tmpfs mount has options. Docker managers store the string "null" when there are none.</summary>
    private static bool HasOptions(Api.Mount.Types.TmpfsOptions options) => options.Options is not ("" or "null");

    private static EngineTmpfsOptions Tmpfs(Api.Mount.Types.TmpfsOptions options) =>
        new()
        {
            SizeBytes = options.SizeBytes > 0 ? options.SizeBytes : null,

            Mode = options.Mode != 0 ? options.Mode & 0xFFF : null,
            Options = HasOptions(options) ? ReadOptions(options.Options) : null,
        };

    // The format is a JSON list of lists with one or two strings, for example [["noexec"],["uid","1000"]].
    private static List<IList<string>> ReadOptions(string json)
    {
        try
        {
            using var document = JsonDocument.Parse(json);
            return
            [
                .. document
                    .RootElement.EnumerateArray()
                    .Select(static IList<string> (option) => [.. option.EnumerateArray().Select(static word => word.GetString() ?? "")]),
            ];
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            throw new TaskControllerException($"tmpfs mount options must be a JSON list of lists of strings, not '{json}'", e);
        }
    }

    private static string FormatTmpfsOptions(EngineMount mount)
    {
        string[] options =
        [
            .. mount.ReadOnly == true ? ["ro"] : Array.Empty<string>(),
            .. mount.TmpfsOptions?.SizeBytes is { } size
                ? [string.Create(CultureInfo.InvariantCulture, $"size={size}")]
                : Array.Empty<string>(),
            .. mount.TmpfsOptions?.Mode is { } mode ? ["mode=" + Convert.ToString(mode, 8)] : Array.Empty<string>(),
        ];
        return string.Join(',', options);
    }
}
