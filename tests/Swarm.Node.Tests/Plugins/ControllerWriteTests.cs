// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager;
using Swarm.Store;
using Swarm.Testing;

namespace Swarm.Hosting.Tests;

public sealed class ControllerWriteTests
{
    private static readonly ByteString Data = ByteString.CopyFromUtf8("data");

    private readonly ExtendedCluster _world;
    private Action<IControllerContext>? _reconcile;

    public ControllerWriteTests() => _world = new(new() { Controllers = [() => new DelegateController(Reconcile)] });

    [Theory]
    [InlineData("go")]
    [InlineData("web")] // In the turn that creates the service and its first task.
    public void Update_ChangesTheSpec_RollsTheTasks(string trigger)
    {
        _reconcile = context =>
        {
            if (context.Head.GetByName<Service>(trigger) is not null && Web(context.Head) is { Spec.Task.Resources: null } web)
            {
                context.TryUpdate(tx => tx.Update(web.WithSpec(ServiceBuilder.From(web.Spec).Limit(memory: "64m").Build())));
            }
        };
        _world.Create("web");
        _world.Until(() => _world.Running("web").Length == 1);
        _world.Create("go", 0);

        _world.Until(() => _world.Running("web") is [{ Spec.Resources.Limits: not null }]);

        Assert.Null(Web(_world.State).PreviousSpec.Task.Resources);
        Assert.Equal(2, RevisionHistory.Read(_world.State, Web(_world.State)).Count);
    }

    [Fact]
    public void Update_ObjectModifiedInPlace_GoesThroughAdmission()
    {
        _world.Create("web", 0);

        Rejects(ControlRules.ServiceRename, tx => Modify(tx, static s => s.Annotations.Name = "other"));
        Assert.Null(Write(tx => Modify(tx, static s => s.Replicated.Replicas = 2)));

        _world.Until(() => _world.Running("web").Length == 2);
        Assert.Equal("web", Web(_world.State).Spec.Annotations.Name);

        static void Modify(IStoreTransaction tx, Action<ServiceSpec> change)
        {
            Service web = Web(tx);
            change(web.Spec);
            tx.Update(web);
        }
    }

    [Fact]
    public void Update_CopyThatWentStaleInTheSameEntry_IsRejected() => Rejects(ControlRules.ObjectSequence, static tx =>
        {
            CreateAll(tx);
            Service stale = Web(tx);
            ChangeWeb(tx, static s => s.Annotations.Labels["k"] = "v");
            tx.Update(stale);
        });

    [Fact]
    public void Controller_ModifiesEverythingItReads_LeavesTheStoreIntact()
    {
        var world = new ExtendedCluster(new() { Controllers = [static () => new MutatingController()] });
        world.Create("web");
        world.Until(() => world.Running("web").Length == 1);

        Assert.False(Web(world.State).Spec.Annotations.Labels.ContainsKey("mutated"));
        Assert.NotEqual(0UL, Web(world.State).Meta.Version.Index);
        Assert.Empty(world.Node.Manager!.ExtensionProblems);
    }

    [Fact]
    public void Update_EqualSpec_WritesNothing()
    {
        _world.Create("web", 0);
        Service before = Web(_world.State);

        Assert.Null(Write(static tx => ChangeWeb(tx, static _ => { })));

        Assert.Same(before, Web(_world.State));
    }

    [Fact]
    public void Writes_ThatTheApiAllows_AreStored()
    {
        Assert.Null(Write(CreateAll));
        Assert.Null(
            Write(static tx =>
            {
                Secret secret = tx.GetByName<Secret>("a")!;
                Volume volume = tx.GetByName<Volume>("a")!;
                var labeled = new Annotations { Name = "a", Labels = { ["k"] = "v" } };
                tx.Update(secret.WithSpec(secret.Spec.WithAnnotations(labeled)));
                tx.Update(volume.WithSpec(volume.Spec.WithAnnotations(labeled)));
                tx.Update(tx.GetByName<Resource>("a")!.WithAnnotations(labeled));
                labeled.Labels.Clear();
                tx.Remove<Service>(Web(tx).Id);
                Remove<Network>(tx);
                Remove<Config>(tx);
            })
        );

        Assert.Single(_world.State.GetByName<Secret>("a")!.Spec.Annotations.Labels);
        Assert.Equal("v", _world.State.GetByName<Volume>("a")!.Spec.Annotations.Labels["k"]);
        Assert.Single(_world.State.GetByName<Resource>("a")!.Annotations.Labels);
        Assert.Null(_world.State.GetByName<Network>("a"));
        Assert.Empty(_world.State.All<Config>());
    }

    [Fact]
    public void Writes_ThatBreakARule_AreRejected()
    {
        Assert.Null(Write(CreateAll));
        Service stale = Web(_world.State);
        Assert.Null(Write(static tx => ChangeWeb(tx, static s => s.Annotations.Labels["k"] = "v")));
        Node node = _world.State.All<Node>().Single();
        Config config = _world.State.All<Config>().Single();
        Volume volume = _world.State.All<Volume>().Single();
        Resource revision = _world.State.ResourcesByKind(ServiceRevisions.Kind).First();

        Rejects(SpecRules.SpecPresent, tx => tx.Create(new Service { Id = tx.Ids.NewId() }));
        Rejects(SpecRules.SpecPresent, tx => tx.Create(new Network { Id = tx.Ids.NewId() }));
        Rejects(SpecRules.SpecPresent, tx => tx.Create(new Secret { Id = tx.Ids.NewId() }));
        Rejects(SpecRules.SpecPresent, tx => tx.Create(new Config { Id = tx.Ids.NewId() }));
        Rejects(SpecRules.SpecPresent, tx => tx.Create(new Volume { Id = tx.Ids.NewId() }));
        Rejects(ControlRules.NameFree, tx => tx.Create(new Config { Id = tx.Ids.NewId(), Spec = config.Spec }));
        Rejects(ControlRules.WriteId, tx => tx.Create(new Config { Id = "../x", Spec = config.Spec }));
        Rejects(ControlRules.WriteManagedField, tx => tx.Create(new Secret { Id = tx.Ids.NewId(), Internal = true }));
        Rejects(ControlRules.WriteManagedField, tx => tx.Update(Web(tx).WithSpecVersion(new ObjectVersion())));
        Rejects(ControlRules.WriteManagedField, tx => tx.Update(node.WithRole(NodeRole.Worker)));
        Rejects(ControlRules.WriteManagedField, tx => tx.Update(tx.GetByName<Resource>("a")!.WithKind(revision.Kind)));
        Rejects(ControlRules.ObjectSequence, tx => tx.Update(stale.WithSpec(stale.Spec.Clone())));
        Rejects(ControlRules.ServiceRename, tx => ChangeWeb(tx, static s => s.Annotations.Name = "other"));
        Rejects(ControlRules.NetworkFound, tx => ChangeWeb(tx, static s => s.Task.Networks[0].Target = "missing"));
        Rejects(ControlRules.NodeLastManager, tx => tx.Update(node.WithSpec(node.Spec.WithDesiredRole(NodeRole.Worker))));
        Rejects(ControlRules.DataFixed, tx => tx.Update(config.WithSpec(config.Spec.WithData(ByteString.CopyFromUtf8("new")))));
        Rejects(ControlRules.VolumeFixed, tx => tx.Update(volume.WithSpec(volume.Spec.WithGroup("new"))));
        Rejects(ControlRules.NetworkInUse, Remove<Network>);
        Rejects(ControlRules.DataInUse, Remove<Secret>);
        Rejects(ControlRules.ExtensionInUse, Remove<Api.Objects.Extension>);
        Rejects(ControlRules.ResourceReserved, tx => tx.Create(revision.WithId(tx.Ids.NewId())));
        Rejects(ControlRules.ResourceReserved, tx => tx.Update(revision.Clone()));
        Rejects(ControlRules.ResourceReserved, tx => tx.Remove<Resource>(revision.Id));
        Rejects(ControlRules.WriteUnsupported, tx => tx.Create(new ClusterTask { Id = tx.Ids.NewId() }));
        Rejects(ControlRules.WriteUnsupported, tx => tx.Update(tx.All<Cluster>().Single()));
        Rejects(ControlRules.WriteUnsupported, tx => tx.Update(tx.GetByName<Network>("a")!));
        Rejects(ControlRules.WriteUnsupported, tx => tx.Remove<Node>(node.Id));
        Rejects(ControlRules.WriteUnsupported, tx => tx.Restore(config));
        Rejects(SpecRules.GenericKind, tx => ChangeWeb(tx, static s => s.Task.Generic.Kind = "x"));
    }

    private static Service Web(IStoreReader state) => state.GetByName<Service>("web")!;

    private static void Remove<T>(IStoreTransaction tx)
        where T : class, IStoreObject => tx.Remove<T>(tx.GetByName<T>("a")!.Id);

    private static void ChangeWeb(IStoreTransaction tx, Action<ServiceSpec> change)
    {
        ServiceSpec spec = Web(tx).Spec.Clone();
        change(spec);
        tx.Update(Web(tx).WithSpec(spec));
    }

    private static void CreateAll(IStoreTransaction tx)
    {
        var name = new Annotations { Name = "a" };
        string network = tx.Ids.NewId();
        string secret = tx.Ids.NewId();
        var volume = new VolumeSpec
        {
            Annotations = name,
            Driver = new Driver { Name = "csi" },
            AccessMode = new VolumeAccessMode { Mount = new() },
            Secrets =
            {
                new VolumeSecret { Key = "key", Secret = secret },
            },
        };
        tx.Create(
            new Network
            {
                Id = network,
                Spec = new NetworkSpec { Annotations = name },
            }
        );
        tx.Create(
            new Secret
            {
                Id = secret,
                Spec = new SecretSpec { Annotations = name, Data = Data },
            }
        );
        tx.Create(
            new Config
            {
                Id = tx.Ids.NewId(),
                Spec = new ConfigSpec { Annotations = name, Data = Data },
            }
        );
        tx.Create(new Volume { Id = tx.Ids.NewId(), Spec = volume });
        tx.Create(new Api.Objects.Extension { Id = tx.Ids.NewId(), Annotations = name });
        tx.Create(
            new Resource
            {
                Id = tx.Ids.NewId(),
                Annotations = name,
                Kind = "a",
            }
        );
        tx.Create(new Service { Id = tx.Ids.NewId(), Spec = TestWorkload.Service("web", 0, static s => s.Task.Generic.Kind = "custom") });
        ChangeWeb(tx, spec => spec.Task.Networks.Add(new NetworkAttachmentConfig { Target = network }));
    }

    private void Rejects(SpecRule rule, Action<IStoreTransaction> write) =>
        Assert.Equal(rule.Id, Assert.IsType<SwarmException>(Write(write)).Reason);

    private Exception? Write(Action<IStoreTransaction> write)
    {
        Exception? error = null;
        _reconcile = context =>
        {
            _reconcile = null;
            error = Record.Exception(() => Assert.True(context.TryUpdate(write)));
        };
        _world.Node.Manager!.Writer.Wake();
        _world.Until(() => _reconcile is null);
        return error;
    }

    private bool Reconcile(IControllerContext context)
    {
        _reconcile?.Invoke(context);
        return false;
    }

    private sealed class MutatingController : IController
    {
        public string Name => "mutating";

        public void Initialize(IControllerInitContext context) { }

        public void OnChanged(in StoreChange change, IStoreReader head) => Mutate([change.Old, change.New, Web(head)]);

        public bool Reconcile(IControllerContext context)
        {
            Mutate(context.Head.All<Service>());
            return false;
        }

        private static void Mutate(IEnumerable<IStoreObject?> objects)
        {
            foreach (Service service in objects.OfType<Service>())
            {
                service.Spec.Annotations.Labels["mutated"] = "yes";
                service.Meta.Version.Index = 0;
            }
        }
    }
}
