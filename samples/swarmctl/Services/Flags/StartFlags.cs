// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Swarm.Api;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>Flags for startup dependencies and restart backoff.</summary>
internal sealed class StartFlags
{
    private readonly Option<string[]> _startAfter = Flag.List(
        "--start-after",
        "Start tasks only after these services are healthy or these batch jobs have completed",
        "service"
    );

    private readonly Option<TimeSpan?> _maxDelay = Flag.Duration(
        "--restart-max-delay",
        "Use exponential backoff between restarts, up to this delay (default 0s: no backoff)"
    );

    /// <summary>Gets the flags that <c>create</c> and <c>update</c> share.</summary>
    public IEnumerable<Symbol> All => [_startAfter, _maxDelay];

    /// <summary>Applies the flags to a service's labels.</summary>
    /// <param name="result">The parsed command line.</param>
    /// <param name="spec">The service spec.</param>
    /// <exception cref="SwarmException">A value is invalid.</exception>
    public void Apply(ParseResult result, ServiceSpec spec)
    {
        if (result.IsSet(_startAfter))
        {
            new ServiceBuilder(spec).StartAfter(result.GetValue(_startAfter) ?? []);
        }

        if (result.GetValue(_maxDelay) is { } max)
        {
            bool isOff = max == TimeSpan.Zero;
            bool isInRange = max >= TimeSpan.FromSeconds(1) && max <= SwarmDefaults.MaxRestartBackoff;
            Cli.Require(isOff || isInRange, "--restart-max-delay must be 0s, or between 1s and 24h");
            new ServiceBuilder(spec).RestartWithBackoff(isOff ? null : max);
        }
    }
}
