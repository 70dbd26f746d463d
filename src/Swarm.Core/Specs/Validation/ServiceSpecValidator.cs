// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core.Internal;

namespace Swarm.Core;

/// <summary>Validates service specs without accessing the store.</summary>
internal static class ServiceSpecValidator
{
    // Each replica adds at least one object to the store, so without a limit a typo could exhaust every manager's memory.
    private const ulong MaxReplicas = 1_000_000;

    /// <summary>Rejects a spec that violates a rule.</summary>
    /// <param name="acceptNames">
    /// True for client-side validation, which allows secrets and configs without IDs, and time zones unknown to this machine.
    /// </param>
    /// <exception cref="SwarmException">The spec violates a rule. The message describes the rule.</exception>
    public static void Validate(ServiceSpec? spec, bool acceptNames)
    {
        SpecRules.SpecPresent.Require(spec is not null, "service");
        CommonValidator.SpecSize(spec!, "service");
        CommonValidator.ServiceName(spec!.Annotations);
        Label(SpecRules.PlacementLabel, () => TaskSettings.BinPackLabel.Validate(spec.Annotations?.Labels));
        Label(SpecRules.PlacementLabel, () => TaskSettings.PriorityLabel.Validate(spec.Annotations?.Labels));
        EndpointValidator.Labels(spec.Annotations);
        Labels(spec, isClient: acceptNames);
        SpecRules.ServiceMode.Require(spec.ModeCase != ServiceSpec.ModeOneofCase.None);
        ulong replicas = spec.Replicated?.Replicas ?? spec.ReplicatedJob?.TotalCompletions ?? 0;
        SpecRules.ReplicaCount.Require(replicas <= MaxReplicas, replicas, MaxReplicas);
        TaskSpecValidator.Validate(spec.Task, acceptNames);
        TemplateValidator.Service(spec);
        if (spec.ModeCase is ServiceSpec.ModeOneofCase.ReplicatedJob or ServiceSpec.ModeOneofCase.GlobalJob)
        {
            SpecRules.BatchJobUpdate.Require(spec.Update is null && spec.Rollback is null);
        }

        Update(spec.Update, "update");
        Update(spec.Rollback, "rollback");
        EndpointValidator.Validate(spec.Endpoint);
#pragma warning disable CS0612 // Old clients still send networks here.
        bool isConnected = spec.Networks.Count > 0 || spec.Endpoint is { Ports.Count: > 0 };
#pragma warning restore CS0612
        Label(SpecRules.NetworkIsolation, () => EgressPolicy.Validate(spec.Task!, isConnected));
    }

    private static void Labels(ServiceSpec spec, bool isClient)
    {
        Label(SpecRules.StopDelayLabel, () => TaskSettings.StopDelayLabel.Validate(spec.Annotations?.Labels));
        Label(SpecRules.RestartMaxDelayLabel, () => RestartBackoff.Validate(spec.Annotations, spec.Task?.Restart));
        Label(SpecRules.StartOrderLabel, () => StartOrder.Validate(spec.Annotations));
        Label(SpecRules.LatestVersionLabel, () => LatestVersions.Validate(spec.Annotations));
        Label(SpecRules.RebalanceLabel, () => RebalanceLabels.Validate(spec.Annotations));
        Label(SpecRules.DataLabel, () => LocalVolumes.Validate(spec.Annotations));
        Label(SpecRules.ContainerLabel, () => ContainerSettings.Validate(spec.Task?.Container));
        Label(SpecRules.CanaryLabel, () => Canaries.Validate(spec));
        Label(SpecRules.ScalingLabel, () => ScalingSettings.Validate(spec));
        Label(SpecRules.BatchJobLabel, () => BatchJobRuns.Validate(spec));
        Label(SpecRules.BatchJobLabel, () => TaskSettings.ValidateService(spec));
        Label(SpecRules.BatchJobLabel, () => BatchJobSchedule.Validate(spec, isClient));
    }

    private static void Label(SpecRule rule, Action validate)
    {
        try
        {
            validate();
        }
        catch (SwarmException e)
        {
            throw rule.Rejection(e.Message);
        }
    }

    private static void Update(UpdateConfig? config, string what)
    {
        if (config is null)
        {
            return;
        }

        SpecRules.UpdateDelay.Require(CommonValidator.ToTimeSpan(config.Delay, what + "-delay") is not { Ticks: < 0 }, what);
        SpecRules.UpdateMonitor.Require(CommonValidator.ToTimeSpan(config.Monitor, what + "-monitor") is not { Ticks: < 0 }, what);
        SpecRules.UpdateRatio.Require(config.MaxFailureRatio is >= 0 and <= 1, what);
        CommonValidator.Known(config.FailureAction, what + "-on-failure");
        CommonValidator.Known(config.Order, what + "-order");
    }
}
