// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;
using Condition = Swarm.Api.RestartPolicy.Types.RestartCondition;
using FailureAction = Swarm.Api.UpdateConfig.Types.FailureAction;
using Order = Swarm.Api.UpdateConfig.Types.UpdateOrder;

namespace Swarm.Testing.Tests.Histories;

/// <summary>User requests for replicated and global services.</summary>
internal static class ServiceSteps
{
    private const int MaxServices = 8;
    private static readonly TimeSpan MaxRestartDelay = TimeSpan.FromSeconds(20);

    public static IReadOnlyList<Operation> All { get; } =
    [
        new("create a service", 6, Create),
        new("scale a service", 6, Scale),
        new("update a service", 8, Update),
        new("force an update", 3, ForceUpdate),
        new("roll back a service", 4, RollBack),
        new("remove a service", 3, Remove),
    ];

    /// <summary>Whether a service is long-running, as opposed to a batch job.</summary>
    public static bool IsPermanent(Service service) => service.Spec.Replicated is not null || service.Spec.Global is not null;

    /// <summary>
    /// Modifies a service so that it fits in the cluster and can start all its tasks. A new spec also resets the restart attempts and
    /// resumes a paused update.
    /// </summary>
    public static void MakeRunnable(ServiceSpec spec, IStoreReader state)
    {
        // After a rollback, a service may reference a secret version that has been removed.
        foreach (
            ResourceReference missing in spec
                .Task.ResourceReferences.Where(r => r.ResourceType == ResourceType.Secret && state.Get<Secret>(r.ResourceId) is null)
                .ToList()
        )
        {
            spec.Task.ResourceReferences.Remove(missing);
        }

        if (spec.Replicated is { } replicated)
        {
            replicated.Replicas = Math.Min(replicated.Replicas, 3);
        }

        spec.Update = new UpdateConfig
        {
            Parallelism = 0,
            FailureAction = FailureAction.Continue,
            Order = VolumeSteps.IsUsedBy(spec) ? Order.StopFirst : spec.Update?.Order ?? Order.StopFirst,
        };
        spec.Task.Restart = new RestartPolicy { Condition = Condition.Any, Delay = Duration.FromTimeSpan(TimeSpan.FromSeconds(1)) };
        spec.Task.Container?.Image = "last";
        spec.Task.Resources = null;
        spec.Endpoint = null;
        spec.Annotations.Labels.Remove(TaskSettings.StartAfterLabel);
        spec.Task.ForceUpdate++;
    }

    private static bool Create(HistoryCluster history)
    {
        if (history.Services().Count() >= MaxServices)
        {
            return false;
        }

        SeededRandom random = history.Random;
        ulong? replicas = random.Next(4) == 0 ? null : (ulong)random.Next(7);
        ServiceSpec spec = TestWorkload.Service(history.NewName("service"), replicas, s =>
        {
            Change(s, random);
            s.Update = Updates(random);
            s.Rollback = Updates(random);
            if (random.Next(5) == 0 && history.Pick(history.Services()) is { } other)
            {
                s.Annotations.Labels[TaskSettings.StartAfterLabel] = other.Spec.Annotations.Name;
            }

            if (random.Next(4) == 0)
            {
                // Two tasks of this service cannot share a node.
                s.Endpoint = new EndpointSpec
                {
                    Ports =
                    {
                        new PortConfig
                        {
                            TargetPort = 80,
                            PublishedPort = (uint)(8000 + random.Next(3)),
                            PublishMode = PortConfig.Types.PublishMode.Host,
                        },
                    },
                };
            }
        });
        history.TryCall(() => history.Client.Services.CreateAsync(spec), SwarmErrorCode.AlreadyExists);
        return true;
    }

    private static bool Scale(HistoryCluster history)
    {
        ulong replicas = (ulong)history.Random.Next(8);
        return Update(
            history,
            static s => s.Spec.Replicated is not null && !VolumeSteps.IsUsedBy(s.Spec),
            spec => spec.Replicated.Replicas = Math.Min(replicas, ContainerSteps.GetMaxReplicas(spec))
        );
    }

    private static bool Update(HistoryCluster history)
    {
        ulong seed = history.Random.NextUInt64();
        return Update(history, IsPermanent, spec => Change(spec, new SeededRandom(seed)));
    }

    private static bool ForceUpdate(HistoryCluster history) => Update(history, IsPermanent, static spec => spec.Task.ForceUpdate++);

    public static bool Update(HistoryCluster history, Func<Service, bool> condition, Action<ServiceSpec> change)
    {
        if (history.Pick(history.Services(condition)) is not { } service)
        {
            return false;
        }

        // The managers may write to the service more often than the client retries its update. Canaries block a second update.
        SwarmErrorCode[] ofCanaries = Canaries.GetCount(service.Spec) > 0 ? [SwarmErrorCode.FailedPrecondition] : [];
        history.TryCall(() => history.Client.Services.EditAsync(service.Id, change), [SwarmErrorCode.OutOfSequence, .. ofCanaries]);
        return true;
    }

    private static bool RollBack(HistoryCluster history)
    {
        if (history.Pick(history.Services(static s => s.PreviousSpec is not null)) is not { } service)
        {
            return false;
        }

        // An automatic rollback may consume the previous spec first.
        history.TryCall(
            () => history.Client.Services.RollBackAsync(service.Id),
            SwarmErrorCode.FailedPrecondition,
            SwarmErrorCode.OutOfSequence
        );
        return true;
    }

    private static bool Remove(HistoryCluster history)
    {
        if (history.Pick(history.Services()) is not { } service)
        {
            return false;
        }

        history.TryCall(() => history.Client.Services.RemoveAsync(service.Id), SwarmErrorCode.NotFound);
        history.Require(history.State.Get<Service>(service.Id) is null, $"service {service.Id} exists after the response to its removal");
        return true;
    }

    private static void Change(ServiceSpec spec, SeededRandom random)
    {
        spec.Task.Restart = new RestartPolicy
        {
            Condition = (Condition)random.Next(3),
            Delay = Duration.FromTimeSpan(TimeSpan.FromSeconds(random.Next(8))),
            MaxAttempts = random.Next(3) == 0 ? 1 + (ulong)random.Next(3) : 0,
        };
        spec.Annotations.Labels.Remove(RestartBackoff.MaxDelayLabel.Name);
        if (random.Next(3) == 0 && spec.Task.Restart.Delay.Seconds > 0)
        {
            spec.Annotations.Labels[RestartBackoff.MaxDelayLabel.Name] = RestartBackoff.MaxDelayLabel.Format(MaxRestartDelay);
        }

        spec.Task.Resources = new ResourceRequirements
        {
            Reservations = new Resources { NanoCpus = random.Next(4) * 500_000_000L, MemoryBytes = random.Next(4) * (1L << 30) },
        };
        if (random.Next(3) == 0)
        {
            // On the node, the first kind is a named resource and the second is a discrete one.
            var resource = new DiscreteGenericResource { Kind = random.Next(2) == 0 ? "gpu" : "license", Value = 1 + random.Next(2) };
            spec.Task.Resources.Reservations.Generic.Add(new GenericResource { DiscreteResourceSpec = resource });
        }

        spec.Task.ForceUpdate++;
    }

    private static UpdateConfig Updates(SeededRandom random) =>
        new()
        {
            Parallelism = (ulong)random.Next(3),
            Delay = Duration.FromTimeSpan(TimeSpan.FromSeconds(random.Next(4))),
            FailureAction = (FailureAction)random.Next(3),
            MaxFailureRatio = random.Next(2) * 0.3f,
            Order = (Order)random.Next(2),
        };
}
