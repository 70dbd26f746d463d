// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Swarm.Core;
using Option = System.CommandLine.Option;

namespace Swarm.Samples.Swarmctl;

/// <summary>Flags that configure a container's health check.</summary>
internal sealed class HealthFlags
{
    private readonly Option<string?> _command = Flag.Text(
        "--health-cmd",
        "Shell command to run to check health (empty to use the image's command)",
        "command"
    );

    private readonly Option<TimeSpan?> _interval = Flag.Duration("--health-interval", "Time between health checks");

    private readonly Option<TimeSpan?> _timeout = Flag.Duration("--health-timeout", "Maximum time to allow one health check to run");

    private readonly Option<long?> _retries = Flag.Value(
        "--health-retries",
        "Consecutive failures needed to report unhealthy",
        "number",
        static t => Parse.Number(t, 0, int.MaxValue)
    );

    private readonly Option<TimeSpan?> _startPeriod = Flag.Duration(
        "--health-start-period",
        "Startup period during which failed checks do not count"
    );

    private readonly Option<TimeSpan?> _startInterval = Flag.Duration(
        "--health-start-interval",
        "Time between health checks during the start period"
    );

    private readonly Option<bool> _disable = new("--no-healthcheck") { Description = "Disable the image's health check" };

    /// <summary>Gets the flags that <c>create</c> and <c>update</c> share.</summary>
    public IEnumerable<Option> All => [_command, _interval, _timeout, _retries, _startPeriod, _startInterval, _disable];

    /// <summary>Applies the flags to a container's health check.</summary>
    /// <param name="result">The parsed command line.</param>
    /// <param name="builder">The container builder.</param>
    /// <exception cref="Swarm.Core.SwarmException"><c>--no-healthcheck</c> was combined with another health check flag.</exception>
    public void Apply(ParseResult result, ContainerBuilder builder)
    {
        Option? set = All.FirstOrDefault(o => o != _disable && result.IsSet(o));
        if (result.GetValue(_disable))
        {
            Cli.Require(set is null, $"use --no-healthcheck or {set?.Name}, not both");
            builder.NoHealthCheck();
        }
        else if (set is not null)
        {
            builder.ConfigureHealthCheck(
                result.GetValue(_command),
                result.GetValue(_interval),
                result.GetValue(_timeout),
                (int?)result.GetValue(_retries),
                result.GetValue(_startPeriod),
                result.GetValue(_startInterval)
            );
            if (result.GetValue(_command) is "")
            {
                builder.Configure(static container => container.Healthcheck.Test.Clear());
            }
        }
    }
}
