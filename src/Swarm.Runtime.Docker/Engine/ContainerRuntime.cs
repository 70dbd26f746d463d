// SPDX-License-Identifier: Apache-2.0
using Docker.DotNet.Models;

namespace Swarm.Runtime.Docker.Engine;

/// <summary>What an OCI runtime lets the host see of its containers.</summary>
/// <param name="IsGVisor">Whether the runtime is gVisor.</param>
/// <param name="HidesRoot">Whether the runtime caches or overlays the root file system, so that the engine's view of it is stale.</param>
/// <param name="DiscardsRoot">Whether changes to the root file system go to an overlay, which ends with the container.</param>
/// <param name="IgnoresLimits">Whether the runtime is configured to create no cgroups.</param>
internal readonly record struct ContainerRuntime(bool IsGVisor, bool HidesRoot, bool DiscardsRoot, bool IgnoresLimits)
{
    public static ContainerRuntime Of(HostConfig? host, SystemInfoResponse? engine)
    {
        string name = host?.Runtime is { Length: > 0 } chosen ? chosen : engine?.DefaultRuntime ?? "";
        RuntimeWithStatus? runtime = null;
        _ = engine?.Runtimes?.TryGetValue(name, out runtime);
        string program = runtime?.Path is { Length: > 0 } path ? Path.GetFileName(path) : runtime?.Type ?? name;
        string arguments = string.Join('=', runtime?.Args ?? []);
        bool isShared = arguments.Contains("-file-access=shared", StringComparison.Ordinal);
        bool isGVisor = program.Contains("runsc", StringComparison.Ordinal);
        return new ContainerRuntime(
            IsGVisor: isGVisor,
            HidesRoot: runtime is not null && program == "runsc" && !isShared,
            DiscardsRoot: isGVisor && host?.ReadonlyRootfs != true && !arguments.Contains("-overlay2=none", StringComparison.Ordinal),
            IgnoresLimits: runtime?.Args?.Any(static arg => arg.TrimStart('-') is "ignore-cgroups" or "ignore-cgroups=true") == true
        );
    }
}
