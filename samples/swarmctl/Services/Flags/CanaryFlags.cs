// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Swarm.Api;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>Flags for canary updates, which replace a subset of tasks first.</summary>
internal sealed class CanaryFlags
{
    private readonly Option<ulong?> _count = Flag.Number(
        "--update-canary",
        "Number of tasks to update before waiting for 'service promote' (default 0: no canaries)"
    );

    private readonly Option<TimeSpan?> _promoteAfter = Flag.Duration(
        "--update-promote-after",
        "Promote an update once its canaries have run this long without failing (default 0s: never)"
    );

    /// <summary>Gets the flags that <c>create</c> and <c>update</c> share.</summary>
    public IEnumerable<Symbol> All => [_count, _promoteAfter];

    /// <summary>Applies the flags to a service's labels.</summary>
    /// <param name="result">The parsed command line.</param>
    /// <param name="spec">The service spec.</param>
    public void Apply(ParseResult result, ServiceSpec spec) =>
        new ServiceBuilder(spec).ConfigureCanary(result.GetValue(_count), result.GetValue(_promoteAfter));
}
