// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;
using Condition = Swarm.Api.RestartPolicy.Types.RestartCondition;
using FailureAction = Swarm.Api.UpdateConfig.Types.FailureAction;
using UpdateOrder = Swarm.Api.UpdateConfig.Types.UpdateOrder;

namespace Swarm.EngineApi.Services.Specs;

/// <summary>Converts the settings for restarts, placement and updates.</summary>
internal static class PolicyMapping
{
    private const string StopFirst = "stop-first";
    private const string StartFirst = "start-first";

    /// <summary>Converts a restart policy.</summary>
    public static DockerRestartPolicy? ToDocker(RestartPolicy? stored) => stored is null ? null : new DockerRestartPolicy
    {
        Condition = stored.Condition switch
        {
            Condition.None => "none",
            Condition.OnFailure => "on-failure",
            _ => "any",
        },
        Delay = ToNanoseconds(stored.Delay),
        MaxAttempts = stored.MaxAttempts,
        Window = ToNanoseconds(stored.Window),
    };

    /// <summary>Converts a restart policy from a client.</summary>
    /// <exception cref="EngineApiException">The condition is unknown.</exception>
    public static RestartPolicy? ToStored(DockerRestartPolicy? sent) => sent is null ? null : new RestartPolicy
    {
        Condition = sent.Condition switch
        {
            "none" => Condition.None,
            "on-failure" => Condition.OnFailure,
            "any" or "" => Condition.Any,
            _ => throw EngineApiException.BadRequest($"invalid RestartCondition: \"{sent.Condition}\""),
        },
        Delay = ToDuration(sent.Delay),
        MaxAttempts = sent.MaxAttempts ?? 0,
        Window = ToDuration(sent.Window),
    };

    /// <summary>Converts the rules for the placement.</summary>
    public static DockerPlacement? ToDocker(Placement? stored) => stored is null ? null : new DockerPlacement
    {
        Constraints = [.. stored.Constraints],
        Preferences = [.. stored.Preferences.Where(static p => p.Spread is not null).Select(static p =>
            new DockerPlacementPreference { Spread = new() { SpreadDescriptor = p.Spread.SpreadDescriptor } })],
        MaxReplicas = stored.MaxReplicas,
        Platforms = [.. stored.Platforms.Select(static p => new DockerPlatform { Architecture = p.Architecture, Os = p.Os })],
    };

    /// <summary>Converts the rules for the placement from a client.</summary>
    public static Placement? ToStored(DockerPlacement? sent) => sent is null ? null : new Placement
    {
        Constraints = { sent.Constraints ?? [] },
        Preferences =
        {
            (sent.Preferences ?? []).Where(static p => p.Spread is not null).Select(static p =>
                new PlacementPreference { Spread = new SpreadOver { SpreadDescriptor = p.Spread!.SpreadDescriptor } }),
        },
        MaxReplicas = sent.MaxReplicas,
        Platforms = { (sent.Platforms ?? []).Select(static p => new Platform { Architecture = p.Architecture, Os = p.Os }) },
    };

    /// <summary>Converts the settings for updates or rollbacks.</summary>
    public static DockerUpdateConfig? ToDocker(UpdateConfig? stored) => stored is null ? null : new DockerUpdateConfig
    {
        Parallelism = stored.Parallelism,
        Delay = ToNanoseconds(stored.Delay) ?? 0,
        FailureAction = EnumText.Write(stored.FailureAction),
        Monitor = ToNanoseconds(stored.Monitor) ?? 0,
        MaxFailureRatio = stored.MaxFailureRatio,
        Order = stored.Order == UpdateOrder.StartFirst ? StartFirst : StopFirst,
    };

    /// <summary>Converts the settings for updates or rollbacks from a client.</summary>
    /// <exception cref="EngineApiException">The action or the order is unknown.</exception>
    public static UpdateConfig? ToStored(DockerUpdateConfig? sent) => sent is null ? null : new UpdateConfig
    {
        Parallelism = sent.Parallelism,
        Delay = ToDuration(sent.Delay == 0 ? null : sent.Delay),
        FailureAction = sent.FailureAction switch
        {
            "pause" or "" => FailureAction.Pause,
            "continue" => FailureAction.Continue,
            "rollback" => FailureAction.Rollback,
            _ => throw EngineApiException.BadRequest($"unrecognized update failure action {sent.FailureAction}"),
        },
        Monitor = ToDuration(sent.Monitor == 0 ? null : sent.Monitor),
        MaxFailureRatio = sent.MaxFailureRatio,
        Order = sent.Order switch
        {
            StopFirst or "" => UpdateOrder.StopFirst,
            StartFirst => UpdateOrder.StartFirst,
            _ => throw EngineApiException.BadRequest($"unrecognized update order {sent.Order}"),
        },
    };

    private static long? ToNanoseconds(Duration? time) => time is null ? null : GoTime.ToNanoseconds(time);

    private static Duration? ToDuration(long? nanoseconds) => nanoseconds is { } value ? GoTime.FromNanoseconds(value) : null;
}
