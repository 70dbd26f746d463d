// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Specs;

/// <summary>Creates builders for the specs of cluster volumes.</summary>
/// <example><c>Volume.Create("data", driver: "nfs").Size("10g").AllNodes()</c></example>
public static class Volume
{
    /// <summary>Creates a volume. A storage plugin provides it, and tasks on all nodes with this plugin can use it.</summary>
    /// <param name="name">The name: up to 64 letters, digits, '-', '_' and '.'.</param>
    /// <param name="driver">The name of the storage plugin.</param>
    /// <returns>A builder. Without further settings, only one task at a time can use the volume, as a file system.</returns>
    public static VolumeBuilder Create(string name, string driver)
    {
        ArgumentNullException.ThrowIfNull(name);
        ArgumentNullException.ThrowIfNull(driver);
        return new VolumeBuilder(new VolumeSpec
        {
            Annotations = new Annotations { Name = name },
            Driver = new Driver { Name = driver },
            AccessMode = new VolumeAccessMode { Mount = new VolumeAccessMode.Types.MountVolume() },
        });
    }
}
