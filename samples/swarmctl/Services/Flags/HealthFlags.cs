// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Swarm.Api;
using Option = System.CommandLine.Option;

namespace Swarm.Samples.Swarmctl;

/// <summary>The flags that configure the health check of a container.</summary>
internal sealed class HealthFlags
{
    private const string Disabled = "NONE";
    private const string Shell = "CMD-SHELL";

    private readonly Option<string?> _command = Flag.Text(
        "--health-cmd", "Shell command that checks the health in the container (empty for the command of the image)", "command");

    private readonly Option<TimeSpan?> _interval = Flag.Duration("--health-interval", "Time between health checks");

    private readonly Option<TimeSpan?> _timeout = Flag.Duration("--health-timeout", "Maximum time of one health check");

    private readonly Option<long?> _retries = Flag.Value(
        "--health-retries",
        "Number of successive failures that make a container unhealthy",
        "number",
        static t => Parse.Number(t, 0, int.MaxValue));

    private readonly Option<TimeSpan?> _startPeriod = Flag.Duration(
        "--health-start-period", "Time after the start in which failures do not count");

    private readonly Option<TimeSpan?> _startInterval = Flag.Duration(
        "--health-start-interval", "Time between health checks in the start period");

    private readonly Option<bool> _disable = new("--no-healthcheck") { Description = "Disable the health check of the image" };

    /// <summary>Gets all flags of this class.</summary>
    public IEnumerable<Option> All => [_command, _interval, _timeout, _retries, _startPeriod, _startInterval, _disable];

    /// <summary>Changes a health check as the flags say.</summary>
    /// <param name="result">The parsed command line.</param>
    /// <param name="current">The current health check; null for the health check of the image.</param>
    /// <returns>The new health check; null for the health check of the image.</returns>
    /// <exception cref="Swarm.Core.SwarmException">The flags disable and configure the health check.</exception>
    public HealthConfig? Apply(ParseResult result, HealthConfig? current)
    {
        Option? set = All.FirstOrDefault(o => o != _disable && result.IsSet(o));
        if (result.GetValue(_disable))
        {
            Cli.Require(set is null, $"use --no-healthcheck or {set?.Name}, not both");
            return new HealthConfig { Test = { Disabled } };
        }

        if (set is null)
        {
            return current;
        }

        HealthConfig health = current?.Clone() ?? new HealthConfig();
        if (result.GetValue(_command) is { } command)
        {
            SpecFlags.Replace(health.Test, command.Length == 0 ? [] : [Shell, command]);
        }
        else if (health.Test is [Disabled, ..])
        {
            health.Test.Clear();
        }

        health.Interval = result.GetDuration(_interval) ?? health.Interval;
        health.Timeout = result.GetDuration(_timeout) ?? health.Timeout;
        health.Retries = (int)(result.GetValue(_retries) ?? health.Retries);
        health.StartPeriod = result.GetDuration(_startPeriod) ?? health.StartPeriod;
        health.StartInterval = result.GetDuration(_startInterval) ?? health.StartInterval;
        return health;
    }
}
