// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Client.Internal;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Dashboard.Contract;
using Swarm.Dashboard.Details;
using Swarm.Dashboard.Rows;
using SpecValidator = Swarm.Core.Internal.SpecValidator;

namespace Swarm.Dashboard.Actions;

/// <summary>Plans actions on a service without side effects.</summary>
internal sealed class ServiceActions(Service service, ClusterSnapshot state)
{
    private readonly string _name = ServiceRows.NameOf(service);

    /// <summary>Changes the replica count.</summary>
    /// <exception cref="SwarmException">The service is not replicated, or already has this replica count.</exception>
    public PlannedAction Scale(ulong replicas)
    {
        if (service.Spec.Replicated is not { } current)
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"{_name} is a global service or a batch job, so it cannot be scaled here"
            );
        }

        if (replicas == current.Replicas)
        {
            throw new SwarmException(SwarmErrorCode.FailedPrecondition, $"{_name} is already scaled to {Tasks(replicas)}");
        }

        ServiceSpec spec = service.Spec.Clone();
        spec.Replicated.Replicas = replicas;
        List<string> effects = [],
            warnings = [];

        // Any change to the spec clears the status that holds a failed update back.
        bool retriesUpdate =
            service.UpdateStatus?.State is UpdateStatus.Types.UpdateState.Paused or UpdateStatus.Types.UpdateState.RollbackPaused;
        retriesUpdate &= replicas > 0 && UpdateScope.Of(WithNewSpec(spec), state).Replaced > 0;
        if (retriesUpdate && replicas > current.Replicas)
        {
            // The update's tasks take their places first, so there is no telling where these go.
            effects.Add($"Adds {Tasks(replicas - current.Replicas)}.");
        }
        else
        {
            AddScaling(spec, effects, warnings);
        }

        if (retriesUpdate)
        {
            warnings.Add($"This also retries the failed update of {_name}. To avoid that, roll back first.");
        }

        if (ScalingSettings.Find(service.Spec) is not null)
        {
            warnings.Add($"This turns off autoscaling for {_name}. To turn it back on, roll back the service.");
        }

        return Plan(
            string.Create(CultureInfo.InvariantCulture, $"Scale {_name} from {current.Replicas} to {Tasks(replicas)}?"),
            string.Create(CultureInfo.InvariantCulture, $"Scale to {replicas}"),
            effects,
            warnings,
            spec,
            $"Scaling {_name} to {Tasks(replicas)}."
        );
    }

    /// <summary>Changes the image.</summary>
    /// <param name="image">The image as the user entered it.</param>
    /// <param name="resolved">The image with its digest, or null if the registry lookup failed.</param>
    /// <param name="problem">Why the digest could not be resolved.</param>
    /// <exception cref="SwarmException">The service does not run containers, or already uses this image.</exception>
    public PlannedAction ChangeImage(string image, ResolvedImage? resolved, string problem)
    {
        if (service.Spec.Task?.Container is null)
        {
            throw new SwarmException(SwarmErrorCode.FailedPrecondition, $"{_name} does not run containers, so it has no image");
        }

        ServiceSpec spec = service.Spec.Clone();
        List<string> effects = [],
            warnings = [];
        if (resolved is not null)
        {
            resolved.ApplyTo(spec);
        }
        else
        {
            spec.Task.Container.Image = image;
            spec.Task.Placement?.Platforms.Clear();
            warnings.Add($"The registry lookup failed, so each node will resolve the image independently: {problem.TrimEnd('.')}.");
        }

        if (spec.Equals(service.Spec))
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"{_name} already uses image {image}. To recreate its tasks, restart the service"
            );
        }

        AddReplacements(WithNewSpec(spec), service.Spec.Update, effects, warnings);
        string result = $"Updating {_name} to {image}.";
        return Plan($"Update {_name} to {image}?", "Update image", effects, warnings, spec, result);
    }

    /// <summary>Replaces all tasks without changing their settings.</summary>
    public PlannedAction Restart()
    {
        ServiceSpec spec = service.Spec.Clone();
        spec.Task.ForceUpdate++;
        List<string> effects = [],
            warnings = [];
        AddReplacements(WithNewSpec(spec), spec.Update, effects, warnings, isForced: true);
        PlannedAction plan = Plan($"Restart {_name}?", "Restart", effects, warnings, spec, $"Restarting {_name}.");

        // Hide the diff: only the ForceUpdate counter changes, which means nothing to the user.
        return plan with
        {
            Preview = plan.Preview with { Changes = [] },
        };
    }

    /// <summary>Promotes the canaries so that the update can proceed.</summary>
    /// <exception cref="SwarmException">The service has no canaries.</exception>
    public PlannedAction Promote()
    {
        if (!service.HasActiveCanaries())
        {
            throw new SwarmException(SwarmErrorCode.FailedPrecondition, $"{_name} has no canaries to promote");
        }

        List<string> effects = [];
        List<string> warnings = [];
        UpdateScope scope = UpdateScope.Of(service, state);
        if (scope.Replaced == 0)
        {
            effects.Add("All tasks already have the new settings, so the update will complete.");
        }
        else
        {
            // The canaries keep running throughout, so there is no downtime to warn about.
            UpdateEffects.Add(_name, service.Spec.Update, scope with { Kept = 0, Abandoned = 0 }, effects, warnings: []);
        }

        if (!service.HasWaitingCanaries())
        {
            warnings.Add("The canaries have not proven healthy yet.");
        }

        IReadOnlyList<SettingChange> changes = SettingChanges.Between(
            ServiceRevisions.Redact(service.PreviousSpec ?? service.Spec)!,
            ServiceRevisions.Redact(service.Spec)!
        );
        return new PlannedAction(
            new ActionPreview($"Promote the canaries of {_name}?", "Promote", effects, warnings, changes, VersionOf(service)),
            new PromoteRequest { ServiceId = service.Id, SpecVersion = service.SpecVersion.Index },
            $"Continuing the update of {_name}."
        );
    }

    /// <summary>Rolls the service back to an earlier spec.</summary>
    /// <param name="revision">The target revision, or null for the previous spec.</param>
    /// <exception cref="SwarmException">The target spec is unavailable or is already in use.</exception>
    public PlannedAction RollBack(ServiceRevision? revision)
    {
        ServiceSpec before = ServiceRevisions.Redact(service.Spec)!;
        ServiceSpec? after = revision is null ? ServiceRevisions.Redact(service.PreviousSpec) : revision.Spec;
        if (after is null || after.Equals(before))
        {
            string problem;
            if (after is not null)
            {
                problem = "already has these settings";
            }
            else if (revision is null)
            {
                problem = "has no previous settings to roll back to";
            }
            else
            {
                problem = string.Create(
                    CultureInfo.InvariantCulture,
                    $"cannot be rolled back to revision {revision.Number} because its settings were too large to store"
                );
            }

            throw new SwarmException(SwarmErrorCode.FailedPrecondition, $"{_name} {problem}");
        }

        List<string> effects = [],
            warnings = [];
        AddScaling(after, effects, warnings);
        ulong? now = before.Replicated?.Replicas;
        ulong? then = after.Replicated?.Replicas;

        // Scaling to or from zero leaves no tasks to keep or replace.
        if (now == then || (now != 0 && then != 0))
        {
            // A rollback reuses the earlier spec's version, which its remaining tasks still have.
            Service next = service.WithSpec(revision is null ? service.PreviousSpec : after);
            next.SpecVersion = revision is null ? service.PreviousSpecVersion : new ObjectVersion { Index = revision.SpecVersion };
            AddReplacements(next, after.Rollback, effects, warnings, then);
        }

        IMessage request = revision is null
            ? new UpdateServiceRequest
            {
                ServiceId = service.Id,
                ServiceVersion = service.Meta.Version,
                Spec = service.Spec,
                Rollback = UpdateServiceRequest.Types.Rollback.Previous,
            }
            : new RollBackToRevisionRequest
            {
                ServiceId = service.Id,
                ServiceVersion = service.Meta.Version.Index,
                Revision = revision.Number,
            };
        string target = revision is null
            ? "its previous settings"
            : string.Create(CultureInfo.InvariantCulture, $"revision {revision.Number}");
        return new PlannedAction(
            new ActionPreview(
                $"Roll back {_name} to {target}?",
                "Roll back",
                effects,
                warnings,
                SettingChanges.Between(before, after),
                VersionOf(service)
            ),
            request,
            $"Rolling back {_name} to {target}."
        );
    }

    private static string VersionOf(Service service) => service.Meta.Version.Index.ToString(CultureInfo.InvariantCulture);

    private static string Tasks(ulong number) => PhraseFormatter.Count((long)Math.Min(number, long.MaxValue), "task");

    // No task has the version that the managers will assign.
    private Service WithNewSpec(ServiceSpec spec) => service.WithSpec(spec).WithSpecVersion(null);

    private PlannedAction Plan(
        string title,
        string button,
        IReadOnlyList<string> effects,
        IReadOnlyList<string> warnings,
        ServiceSpec spec,
        string result
    )
    {
        // Run the managers' validation now so that the user sees errors before confirming.
        SpecValidator.Validate(spec);
        Canaries.Check(spec, service);
        bool undoesCanaries = Canaries.AreActiveOrFailed(service) && service.PreviousSpec?.HasSameTasks(spec) == true;
        if (Canaries.GetCount(spec) is > 0 and var canaries && !spec.HasSameTasks(service.Spec) && !undoesCanaries)
        {
            effects = [.. effects, $"After {PhraseFormatter.Count(canaries, "task")}, the update waits until you promote it."];
        }

        return new PlannedAction(
            new ActionPreview(
                title,
                button,
                effects,
                warnings,
                SettingChanges.Between(ServiceRevisions.Redact(service.Spec)!, ServiceRevisions.Redact(spec)!),
                VersionOf(service)
            ),
            new UpdateServiceRequest
            {
                ServiceId = service.Id,
                ServiceVersion = service.Meta.Version,
                Spec = spec,
            },
            result
        );
    }

    // Describes the effects of a change in replica count, if any.
    private void AddScaling(ServiceSpec after, List<string> effects, List<string> warnings)
    {
        if (service.Spec.Replicated?.Replicas is not { } before || after.Replicated?.Replicas is not { } replicas || replicas == before)
        {
            return;
        }

        if (replicas > before)
        {
            AddStarts(after, replicas - before, effects, warnings);
        }
        else
        {
            effects.Add($"Stops {Tasks(before - replicas)}.");
        }

        if (replicas == 0)
        {
            warnings.Add($"{_name} will have no running tasks. The service and its settings are kept.");
        }
    }

    private void AddStarts(ServiceSpec after, ulong count, List<string> effects, List<string> warnings)
    {
        if (LocalVolumes.GetSources(after.Task).Count > 0 && count <= PlacementForecast.MaxTasks)
        {
            effects.Add($"Starts {Tasks(count)}. A task that has run before returns to the node that holds its data.");
            return;
        }

        if (count > PlacementForecast.MaxTasks)
        {
            effects.Add($"Starts {Tasks(count)}.");
            warnings.Add(
                $"Placement cannot be previewed for more than {PhraseFormatter.Count(PlacementForecast.MaxTasks, "task")}. Check the number."
            );
            return;
        }

        (IReadOnlyList<string> nodes, string reason) = new PlacementForecast(state.Nodes, state.Tasks, state.Now).Place(
            service.WithSpec(after),
            (int)count
        );
        if (nodes.Count > 0)
        {
            effects.Add($"Starts {PhraseFormatter.Count(nodes.Count, "task")}: {PhraseFormatter.CountBy(nodes, "on")}.");
        }

        if (nodes.Count < (int)count)
        {
            warnings.Add($"{PhraseFormatter.Count((int)count - nodes.Count, "new task")} will wait: {reason}.");
        }
    }

    // Tasks in excess of the new replica count are stopped rather than replaced.
    private void AddReplacements(
        Service next,
        UpdateConfig? config,
        List<string> effects,
        List<string> warnings,
        ulong? replicas = null,
        bool isForced = false
    )
    {
        if (service.IsBatchJob())
        {
            effects.Add(
                !isForced && (BatchJobRuns.KeepsRun(service.Spec) || BatchJobRuns.KeepsRun(next.Spec))
                    ? "Keeps the batch job's current run. To run it with the new settings, restart it."
                    : "Stops the batch job's current run and starts a new one."
            );
            return;
        }

        UpdateScope scope = UpdateScope.Of(next, state);
        if (scope.Replaced + scope.Kept == 0 && replicas is null && ScalingSettings.Find(next.Spec) is not null)
        {
            effects.Add("Starts 1 task to verify the new settings.");
            return;
        }

        if (replicas < (ulong)(scope.Replaced + scope.Kept))
        {
            int replaced = Math.Min(scope.Replaced, (int)replicas.Value);
            scope = scope with { Replaced = replaced, Kept = (int)replicas.Value - replaced };
        }

        if (scope.Replaced == 0)
        {
            UpdateEffects.Add(_name, config, scope, effects, warnings);
            return;
        }

        int count = next.Spec.Global is null ? Math.Min(scope.Replaced + scope.Kept, PlacementForecast.MaxTasks) : 1;
        (IReadOnlyList<string> nodes, string reason) = new PlacementForecast(state.Nodes, state.Tasks, state.Now).Replace(next, count);
        UpdateEffects.Add(
            _name,
            config,
            scope with
            {
                MayStall = nodes.Count < count,
                StopsAll = scope.StopsAll && nodes.Count > 0,
            },
            effects,
            warnings
        );
        if (nodes.Count == 0)
        {
            warnings.Add($"No node can run the new tasks: {reason}. The update will stop and the old tasks will keep running.");
        }
        else if (nodes.Count < count)
        {
            warnings.Add(
                $"The nodes can run only {nodes.Count} of {Tasks((ulong)count)}: {reason}. The update will stop at a task that has to wait."
            );
        }
    }
}
