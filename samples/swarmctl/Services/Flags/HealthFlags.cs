// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Swarm.Core;
using Option = System.CommandLine.Option;

namespace Swarm.Samples.Swarmctl;

/// <summary>The flags that configure the health check of a container.</summary>
internal sealed class HealthFlags
{
    private readonly Option<string?> _command = Flag.Text(
        "--health-cmd",
        "Shell command that checks the health in the container (empty for the command of the image)",
        "command"
    );

    private readonly Option<TimeSpan?> _interval = Flag.Duration("--health-interval", "Time between health checks");

    private readonly Option<TimeSpan?> _timeout = Flag.Duration("--health-timeout", "Maximum time of one health check");

    private readonly Option<long?> _retries = Flag.Value(
        "--health-retries",
        "Number of successive failures that make a container unhealthy",
        "number",
        static t => Parse.Number(t, 0, int.MaxValue)
    );

    private readonly Option<TimeSpan?> _startPeriod = Flag.Duration(
        "--health-start-period",
        "Time after the start in which failures do not count"
    );

    private readonly Option<TimeSpan?> _startInterval = Flag.Duration(
        "--health-start-interval",
        "Time between health checks in the start period"
    );

    private readonly Option<bool> _disable = new("--no-healthcheck") { Description = "Disable the health check of the image" };

    /// <summary>Gets all flags of this class.</summary>
    public IEnumerable<Option> All => [_command, _interval, _timeout, _retries, _startPeriod, _startInterval, _disable];

    /// <summary>Changes a health check as the flags say.</summary>
    /// <param name="result">The parsed command line.</param>
    /// <param name="builder">The builder of the container.</param>
    /// <exception cref="Swarm.Core.SwarmException">The flags disable and configure the health check.</exception>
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
            builder.ChangeHealthCheck(
                result.GetValue(_command),
                result.GetValue(_interval),
                result.GetValue(_timeout),
                (int?)result.GetValue(_retries),
                result.GetValue(_startPeriod),
                result.GetValue(_startInterval)
            );
            if (result.GetValue(_command) is "")
            {
                builder.Change(static container => container.Healthcheck.Test.Clear());
            }
        }
    }
}
