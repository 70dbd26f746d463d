// SPDX-License-Identifier: Apache-2.0
using Riok.Mapperly.Abstractions;
using Swarm.Api;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Objects;
using Condition = Swarm.Api.RestartPolicy.Types.RestartCondition;
using FailureAction = Swarm.Api.UpdateConfig.Types.FailureAction;
using UpdateOrder = Swarm.Api.UpdateConfig.Types.UpdateOrder;

namespace Swarm.EngineApi.Services.Specs;

/// <summary>Converts restart, placement and update settings.</summary>
[Mapper]
[UseStaticMapper(typeof(ValueMapping))]
internal static partial class PolicyMapping
{
    private const string StopFirst = "stop-first";
    private const string StartFirst = "start-first";

    public static partial DockerRestartPolicy? ToDocker(RestartPolicy? stored);

    /// <exception cref="EngineApiException">The condition is unknown.</exception>
    public static partial RestartPolicy? ToStored(DockerRestartPolicy? sent);

    /// <summary>Converts stored placement rules.</summary>
    public static DockerPlacement? ToDocker(Placement? stored) =>
        stored is null
            ? null
            : new DockerPlacement
            {
                Constraints = [.. stored.Constraints],
                Preferences =
                [
                    .. stored
                        .Preferences.Where(static p => p.Spread is not null)
                        .Select(static p => new DockerPlacementPreference
                        {
                            Spread = new() { SpreadDescriptor = p.Spread.SpreadDescriptor },
                        }),
                ],
                MaxReplicas = stored.MaxReplicas,
                Platforms = [.. stored.Platforms.Select(static p => new DockerPlatform { Architecture = p.Architecture, Os = p.Os })],
            };

    /// <summary>Converts placement rules sent by a client.</summary>
    public static Placement? ToStored(DockerPlacement? sent) =>
        sent is null
            ? null
            : new Placement
            {
                Constraints = { sent.Constraints ?? [] },
                Preferences =
                {
                    (sent.Preferences ?? [])
                        .Where(static p => p.Spread is not null)
                        .Select(static p => new PlacementPreference
                        {
                            Spread = new SpreadOver { SpreadDescriptor = p.Spread!.SpreadDescriptor },
                        }),
                },
                MaxReplicas = sent.MaxReplicas,
                Platforms = { (sent.Platforms ?? []).Select(static p => new Platform { Architecture = p.Architecture, Os = p.Os }) },
            };

    public static partial DockerUpdateConfig? ToDocker(UpdateConfig? stored);

    /// <exception cref="EngineApiException">The action or the order is unknown.</exception>
    public static partial UpdateConfig? ToStored(DockerUpdateConfig? sent);

    private static string ToText(Condition stored) =>
        stored switch
        {
            Condition.None => "none",
            Condition.OnFailure => "on-failure",
            _ => "any",
        };

    private static Condition ToCondition(string sent) =>
        sent switch
        {
            "none" => Condition.None,
            "on-failure" => Condition.OnFailure,
            "any" or "" => Condition.Any,
            _ => throw EngineApiException.BadRequest($"invalid RestartCondition: \"{sent}\""),
        };

    private static string ToText(FailureAction stored) => EnumText.Write(stored);

    private static FailureAction ToFailureAction(string sent) =>
        sent switch
        {
            "pause" or "" => FailureAction.Pause,
            "continue" => FailureAction.Continue,
            "rollback" => FailureAction.Rollback,
            _ => throw EngineApiException.BadRequest($"unrecognized update failure action {sent}"),
        };

    private static string ToText(UpdateOrder stored) => stored == UpdateOrder.StartFirst ? StartFirst : StopFirst;

    private static UpdateOrder ToOrder(string sent) =>
        sent switch
        {
            StopFirst or "" => UpdateOrder.StopFirst,
            StartFirst => UpdateOrder.StartFirst,
            _ => throw EngineApiException.BadRequest($"unrecognized update order {sent}"),
        };
}
