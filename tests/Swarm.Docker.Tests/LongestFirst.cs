// SPDX-License-Identifier: Apache-2.0
using Xunit.Sdk;
using Xunit.v3;

namespace Swarm.Docker.Tests;

/// <summary>
/// Starts the longest test classes first. Otherwise, one of them could run alone at the end while the other cores are idle.
/// </summary>
public sealed class LongestFirst : ITestCollectionOrderer
{
    private static readonly string[] Longest =
    [
        nameof(DockerClients.Tests.Replay.CaptureReplayTests),
        nameof(EngineFailureRolloutTests),
        nameof(EngineFailureCrowdTests),
        BehaviourCluster.Name,
        nameof(MeshTourTests),
        nameof(ReadmeTourTests),
        nameof(Conformance.ConformanceTests),
        nameof(ReadmeStepsTests),
        nameof(HostClockTests),
        nameof(Networks.NetworkedClusterTests),
    ];

    public IReadOnlyCollection<TTestCollection> OrderTestCollections<TTestCollection>(IReadOnlyCollection<TTestCollection> testCollections)
        where TTestCollection : ITestCollection =>
        [
            .. testCollections.OrderBy(static c =>
                Array.FindIndex(Longest, name => c.TestCollectionDisplayName.Contains(name, StringComparison.Ordinal)) is var at and >= 0
                    ? at
                    : Longest.Length
            ),
        ];
}
