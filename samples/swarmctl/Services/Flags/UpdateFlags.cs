// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Swarm.Api;
using Swarm.Core;
using Option = System.CommandLine.Option;

namespace Swarm.Samples.Swarmctl;

/// <summary>The flags that configure an update or a rollback.</summary>
/// <param name="prefix">"update" or "rollback".</param>
internal sealed class UpdateFlags(string prefix)
{
    private readonly Option<ulong?> _parallelism = Flag.Number(
        $"--{prefix}-parallelism",
        $"Maximum number of tasks replaced simultaneously during {WithArticle(prefix)} (0 for all; default 1)"
    );

    private readonly Option<TimeSpan?> _delay = Flag.Duration(
        $"--{prefix}-delay",
        $"Delay between steps of {WithArticle(prefix)} (default 0s)"
    );

    private readonly Option<TimeSpan?> _monitor = Flag.Duration(
        $"--{prefix}-monitor",
        $"How long to monitor each new task for failure during the {prefix} (default 5s)"
    );

    private readonly Option<float?> _maxFailureRatio = Flag.Value(
        $"--{prefix}-max-failure-ratio",
        $"Failure rate to tolerate during {WithArticle(prefix)}, from 0 (default) to 1",
        "ratio",
        SpecParser.ParseRatio
    );

    // SwarmKit and Docker use different names for this flag.
    private readonly Option<string?> _onFailure = Flag.OneOf(
            $"--{prefix}-on-failure",
            $"Action if {WithArticle(prefix)} fails: pause (default), continue or rollback",
            "pause",
            "continue",
            "rollback"
        )
        .WithAlias($"--{prefix}-failure-action");

    private readonly Option<string?> _order = Flag.OneOf(
        $"--{prefix}-order",
        "Task replacement order: stop-first (default) or start-first",
        "stop-first",
        "start-first"
    );

    /// <summary>Gets the flags that <c>create</c> and <c>update</c> share.</summary>
    public IEnumerable<Option> All => [_parallelism, _delay, _monitor, _maxFailureRatio, _onFailure, _order];

    /// <summary>Checks whether the user set at least one of the flags.</summary>
    public bool IsSet(ParseResult result) => All.Any(result.IsSet);

    /// <summary>Applies the flags to an update or rollback configuration.</summary>
    /// <param name="result">The parsed command line.</param>
    /// <param name="config">The configuration to modify.</param>
    public void Apply(ParseResult result, UpdateConfig config)
    {
        config.Parallelism = result.GetValue(_parallelism) ?? config.Parallelism;
        config.Delay = result.GetDuration(_delay) ?? config.Delay;
        config.Monitor = result.GetDuration(_monitor) ?? config.Monitor;
        config.MaxFailureRatio = result.GetValue(_maxFailureRatio) ?? config.MaxFailureRatio;
        config.FailureAction = result.GetWord<UpdateConfig.Types.FailureAction>(_onFailure) ?? config.FailureAction;
        config.Order = result.GetWord<UpdateConfig.Types.UpdateOrder>(_order) ?? config.Order;
    }

    private static string WithArticle(string prefix) => prefix == "update" ? "an update" : $"a {prefix}";
}
