// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core;

namespace Swarm.Compose;

/// <summary>
/// Compares a stack's volumes with those of its running services. A node rejects a task whose volume exists with other options, but only
/// after the update has stopped the old task.
/// </summary>
internal static class VolumeDifference
{
    private const string DefaultDriver = "local";

    /// <summary>Rejects a stack that redefines an existing volume.</summary>
    /// <param name="stack">The desired state.</param>
    /// <param name="deployed">The currently deployed objects.</param>
    /// <exception cref="SwarmException">A volume's driver or options have changed (FailedPrecondition).</exception>
    public static void RequireNone(Stack stack, DeployedStack deployed)
    {
        ILookup<string, (Mount Mount, string Service)> existing = deployed
            .Services.SelectMany(static s => GetVolumes(s.Spec).Select(m => (Mount: m, Service: ObjectNaming.GetName(s))))
            .ToLookup(static m => m.Mount.Source, StringComparer.Ordinal);
        foreach (Mount mount in stack.Services.SelectMany(GetVolumes))
        {
            foreach ((Mount old, string service) in existing[mount.Source].Where(e => !IsSame(e.Mount.VolumeOptions, mount.VolumeOptions)))
            {
                throw new SwarmException(
                    SwarmErrorCode.FailedPrecondition,
                    $"the volume {mount.Source} already exists with a different driver or driver_opts, and volumes cannot be modified: use "
                        + "a new key for the volume in the file (or a new 'name', if it has one). To use the same name, run 'swarmctl "
                        + $"service rm {service}' (in C#: Services.RemoveAsync), remove the volume on its nodes, and redeploy the stack"
                );
            }
        }
    }

    // Skip external volumes, whose options are unknown. They lack the stack label.
    private static IEnumerable<Mount> GetVolumes(ServiceSpec? spec) =>
        (spec?.Task?.Container?.Mounts ?? []).Where(static m =>
            m.Type == Mount.Types.Type.Volume && m.Source.Length > 0 && m.VolumeOptions?.Labels.ContainsKey(StackLabels.Namespace) == true
        );

    private static bool IsSame(Mount.Types.VolumeOptions? first, Mount.Types.VolumeOptions? second) =>
        GetDriver(first) == GetDriver(second) && (first?.DriverConfig?.Options ?? []).Equals(second?.DriverConfig?.Options ?? []);

    private static string GetDriver(Mount.Types.VolumeOptions? options) =>
        options?.DriverConfig is { Name.Length: > 0 } driver ? driver.Name : DefaultDriver;
}
