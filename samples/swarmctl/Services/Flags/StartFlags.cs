// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Swarm.Api;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Samples.Swarmctl;

/// <summary>The flags that say when tasks start: after other services, and after which delay.</summary>
internal sealed class StartFlags
{
    private readonly Option<string[]> _startAfter = Flag.List(
        "--start-after",
        "Start the tasks after these services are healthy, or after these batch jobs have completed",
        "service"
    );

    private readonly Option<TimeSpan?> _maxDelay = Flag.Duration(
        "--restart-max-delay",
        "Double the delay with each restart, up to this maximum (default 0s: the delay does not grow)"
    );

    /// <summary>Gets all flags of this class.</summary>
    public IEnumerable<Symbol> All => [_startAfter, _maxDelay];

    /// <summary>Changes the labels of a service as the flags say.</summary>
    /// <param name="result">The parsed command line.</param>
    /// <param name="spec">The spec of the service.</param>
    /// <exception cref="SwarmException">A value is invalid.</exception>
    public void Apply(ParseResult result, ServiceSpec spec)
    {
        if (result.IsSet(_startAfter))
        {
            string[] services = result.GetValue(_startAfter) ?? [];
            spec.Annotations.Labels.Remove(StartOrder.Label);
            if (services.Length > 0)
            {
                new ServiceBuilder(spec).StartAfter(services);
            }
        }

        if (result.GetValue(_maxDelay) is not { } max)
        {
            return;
        }

        spec.Annotations.Labels.Remove(RestartBackoff.MaxDelayLabel);
        if (max != TimeSpan.Zero)
        {
            bool valid = max >= TimeSpan.FromSeconds(1) && max <= RestartBackoff.LongestMaxDelay;
            Cli.Require(valid, "--restart-max-delay must be 0s, or from 1s to 24h");
            new ServiceBuilder(spec).RestartWithBackoff(max);
        }
    }
}
