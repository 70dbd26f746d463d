// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Nodes;
using Aspire.Hosting.ApplicationModel;

namespace Swarm.Aspire.Composing;

/// <summary>
/// Writes the mounts of containers. The nodes do not have the files of the development machine, so a mounted file becomes a config of the
/// cluster. Not thread-safe.
/// </summary>
internal sealed class StorageWriter
{
    // Larger files are probably not settings. The maximum for configs is 1000 KiB.
    private const long MaxConfigBytes = 500 * 1024;

    /// <summary>Gets the section <c>volumes</c> of the Compose file.</summary>
    public JsonObject Volumes { get; } = [];

    /// <summary>Gets the section <c>configs</c> of the Compose file.</summary>
    public JsonObject Configs { get; } = [];

    /// <summary>Gets the mounts that probably do not work on other machines.</summary>
    public IList<string> Warnings { get; } = [];

    /// <summary>Writes the mounts of a resource.</summary>
    /// <param name="service">Its service in the Compose file. It changes.</param>
    /// <returns>True if the containers write to a volume or a directory. Then two of them must not run at the same time.</returns>
    public bool Write(IResource resource, JsonObject service)
    {
        var mounts = new JsonArray();
        var files = new JsonArray();
        bool isWritable = false;
        foreach (ContainerMountAnnotation mount in resource.Annotations.OfType<ContainerMountAnnotation>())
        {
            if (mount.Type == ContainerMountType.BindMount && IsSettingsFile(mount.Source))
            {
                string config = $"{ApplicationServices.GetName(resource)}-{files.Count + 1}";
                Configs[config] = new JsonObject { ["file"] = ValueWriter.Escape(Path.GetFullPath(mount.Source!)) };
                files.Add(new JsonObject { ["source"] = config, ["target"] = ValueWriter.Escape(mount.Target) });
                continue;
            }

            if (mount.Type == ContainerMountType.BindMount && Directory.Exists(mount.Source))
            {
                Warnings.Add(
                    $"{resource.Name} mounts the folder {mount.Source}, which must also exist on each node. Only files are copied to the nodes"
                );
            }

            isWritable |= !mount.IsReadOnly;
            mounts.Add(WriteMount(mount));
        }

        AddIfAny(service, "volumes", mounts);
        AddIfAny(service, "configs", files);
        return isWritable;
    }

    private static void AddIfAny(JsonObject service, string key, JsonArray values)
    {
        if (values.Count > 0)
        {
            service[key] = values;
        }
    }

    // Sockets such as the one of the Docker Engine have no length.
    private static bool IsSettingsFile(string? path) => File.Exists(path) && new FileInfo(path).Length is > 0 and <= MaxConfigBytes;

    private JsonObject WriteMount(ContainerMountAnnotation mount)
    {
        bool isVolume = mount.Type == ContainerMountType.Volume;
        var written = new JsonObject
        {
            ["type"] = isVolume ? "volume" : "bind",
            ["target"] = ValueWriter.Escape(mount.Target),
            ["read_only"] = mount.IsReadOnly,
        };
        if (mount.Source is { } source)
        {
            written["source"] = ValueWriter.Escape(source);
            if (isVolume)
            {
                Volumes[source] = new JsonObject();
            }
        }

        return written;
    }
}
