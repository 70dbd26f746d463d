// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Nodes;
using Aspire.Hosting.ApplicationModel;

namespace Swarm.Aspire.Composing;

/// <summary>
/// Converts container mounts to Compose syntax. Mounted files become cluster configs, because nodes cannot access the development machine's
/// files. Not thread-safe.
/// </summary>
internal sealed class StorageWriter
{
    // Larger files are unlikely to be configuration. The config size limit is 1000 KiB.
    private const long MaxConfigBytes = 500 * 1024;

    /// <summary>Gets the Compose file's <c>volumes</c> section.</summary>
    public JsonObject Volumes { get; } = [];

    /// <summary>Gets the Compose file's <c>configs</c> section.</summary>
    public JsonObject Configs { get; } = [];

    /// <summary>Gets warnings about mounts that are unlikely to work on other machines.</summary>
    public IList<string> Warnings { get; } = [];

    /// <summary>Adds a resource's mounts to its service.</summary>
    /// <param name="service">The Compose service to modify.</param>
    /// <returns>True if any mount is writable, in which case two containers must not run concurrently.</returns>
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

    // The length check excludes sockets, such as the Docker Engine's.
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
