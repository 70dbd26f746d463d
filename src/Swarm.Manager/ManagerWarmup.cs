// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Microsoft.Extensions.Logging;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Swarm.Store;
using Swarm.Store.Internal;

namespace Swarm.Manager.Internal;

/// <summary>Runs a leader's first writes against a scratch store, so that their code is compiled by the time it is needed.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static partial class ManagerWarmup
{
    private const string Name = "warmup";

    /// <summary>Runs the writes, without touching the application's state. Thread-safe.</summary>
    /// <param name="isFirstStart">Whether to create a throwaway cluster, including its certificates.</param>
    /// <param name="hasServices">Whether to create and schedule a service as well.</param>
    /// <param name="features">The features whose own warmups run afterward.</param>
    /// <param name="logger">Receives a warning if a write fails.</param>
    public static void Run(bool isFirstStart, bool hasServices, IEnumerable<ManagerFeature> features, ILogger logger)
    {
        ArgumentNullException.ThrowIfNull(features);
        ArgumentNullException.ThrowIfNull(logger);
        try
        {
            ClusterBootstrap? bootstrap = isFirstStart
                ? ClusterBootstrap.Create(CertificateIssuer.Default, IIdGenerator.Default, TimeProvider.System)
                : null;
            Write(bootstrap, hasServices);
            foreach (ManagerFeature feature in features)
            {
                WriteFeature(feature);
            }
        }
        catch (Exception e)
        {
            WarmupFailed(logger, e);
        }
    }

    internal static StoreView Write(ClusterBootstrap? bootstrap, bool hasServices)
    {
        List<Action<IStoreTransaction>> commands = [];
        if (bootstrap is null)
        {
            commands.Add(static tx =>
                tx.Create(
                    new Node
                    {
                        Id = tx.Ids.NewId(),
                        Spec = new NodeSpec { Annotations = new() },
                    }
                )
            );
        }
        else
        {
            commands.Add(bootstrap.WriteTo);
        }

        commands.Add(RegisterNode);
        if (hasServices)
        {
            commands.Add(CreateService);
        }

        return StoreDryRun.Run(OrchestrationControllers.Default(new OrchestrationOptions { StartsOnDemand = true }), commands);
    }

    internal static StoreView WriteFeature(ManagerFeature feature) =>
        feature.Declared.CreateWarmup?.Invoke(new FeatureCaller(new ScratchIdentity())) is { } warmup
            ? StoreDryRun.Run([.. warmup.Controllers], [static tx => tx.Create(new Node { Id = Name }), .. warmup.Commands])
            : StoreView.Empty;

    internal static void CreateService(IStoreTransaction tx) =>
        tx.Create(
            new Service
            {
                Id = tx.Ids.NewId(),
                SpecVersion = new ObjectVersion { Index = tx.EntryIndex },
                Spec = new ServiceSpec
                {
                    Annotations = new Annotations { Name = Name },
                    Task = new TaskSpec { Container = new ContainerSpec { Image = Name } },
                    Replicated = new ReplicatedService { Replicas = 1 },
                },
            }
        );

    private static void RegisterNode(IStoreTransaction tx)
    {
        Node node = tx.All<Node>().First().WithDescription(new NodeDescription { Hostname = Name });
        tx.Update(node.WithStatus(new NodeStatus { State = NodeStatus.Types.State.Ready }));
    }

    [LoggerMessage(EventId = 735, Level = LogLevel.Warning, Message = "Startup warmup failed, so the node may start more slowly")]
    private static partial void WarmupFailed(ILogger logger, Exception error);

    private sealed class ScratchIdentity : ICallerIdentity
    {
        public CallerRole Role => CallerRole.Worker;

        public string NodeId => Name;

        public string Organization => "";

        public string RemoteAddress => "";

        public bool IsLocal => false;

        public string ForwardedBy => "";

        public string CertificateDigest => "";
    }
}
