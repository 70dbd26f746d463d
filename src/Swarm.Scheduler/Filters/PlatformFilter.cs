// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.Collections;
using Swarm.Api;

namespace Swarm.Scheduler;

/// <summary>Accepts nodes whose platform the task supports. An empty list or field matches anything.</summary>
internal sealed class PlatformFilter : IFilterPlugin
{
    /// <inheritdoc/>
    public string Name => "platform";

    /// <inheritdoc/>
    public IReadOnlyList<QueueingHint> QueueingHints { get; } = [QueueingHint.ForNodes(NodeChangeKinds.Attributes)];

    /// <inheritdoc/>
    public string? Filter(PlacementContext context, NodeInfo node)
    {
        ArgumentNullException.ThrowIfNull(context);
        ArgumentNullException.ThrowIfNull(node);
        return context.Task.Spec?.Placement?.Platforms is { Count: > 0 } platforms && !Supports(platforms, node.Node.Description?.Platform)
            ? "unsupported platform"
            : null;
    }

    private static bool Supports(RepeatedField<Platform> platforms, Platform? actual)
    {
        if (actual is null)
        {
            return false;
        }

        foreach (Platform desired in platforms)
        {
            if (
                Fits(desired.Os, actual.Os) && Fits(NormalizeArchitecture(desired.Architecture), NormalizeArchitecture(actual.Architecture))
            )
            {
                return true;
            }
        }

        return false;
    }

    private static bool Fits(string desired, string actual) =>
        desired.Length == 0 || string.Equals(desired, actual, StringComparison.OrdinalIgnoreCase);

    // Images use Go's architecture names, while kernels report uname's.
    private static string NormalizeArchitecture(string architecture) =>
        architecture switch
        {
            "x86_64" => "amd64",
            "aarch64" => "arm64",
            _ => architecture,
        };
}
