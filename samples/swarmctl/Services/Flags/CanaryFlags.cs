// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Swarm.Api;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>The flags for updates that first replace only some tasks.</summary>
internal sealed class CanaryFlags
{
    private readonly Option<ulong?> _count = Flag.Number(
        "--update-canary",
        "Number of tasks that each update replaces before it waits for 'service promote' (default 0: it does not wait)"
    );

    private readonly Option<TimeSpan?> _promoteAfter = Flag.Duration(
        "--update-promote-after",
        "Continue an update when its canaries have run for this time without a failure (default 0s: never)"
    );

    /// <summary>Gets all flags of this class.</summary>
    public IEnumerable<Symbol> All => [_count, _promoteAfter];

    /// <summary>Changes the labels of a service as the flags say.</summary>
    /// <param name="result">The parsed command line.</param>
    /// <param name="spec">The spec of the service.</param>
    public void Apply(ParseResult result, ServiceSpec spec) =>
        new ServiceBuilder(spec).ChangeCanary(result.GetValue(_count), result.GetValue(_promoteAfter));
}
