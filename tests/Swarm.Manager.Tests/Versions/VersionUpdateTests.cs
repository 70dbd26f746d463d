// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager.Tests.Orchestration.Support;
using State = Swarm.Api.UpdateStatus.Types.UpdateState;

namespace Swarm.Manager.Tests.Orchestration;

/// <summary>Tests services that follow the latest version of a secret or config.</summary>
public sealed class VersionUpdateTests : IAsyncDisposable
{
    private readonly World _world = new();

    public ValueTask DisposeAsync() => _world.DisposeAsync();

    [Fact]
    public void NewVersion_UpdatesTheFollowerStepByStep_AndNotTheOtherService()
    {
        CreateSecret(_world, 1);
        string follower = CreateService(_world, "web", follows: true);
        string other = CreateService(_world, "db", follows: false);
        string[] before = [.. _world.Running(other).Select(static t => t.Id)];
        _world.OnRun = t => t.ServiceId == follower && SecretOf(t) == "password-2" ? TaskState.Starting : TaskState.Running;

        CreateSecret(_world, 2);
        _world.Advance(5);
        Assert.Equal(2, _world.Running(follower).Count); // One of three tasks is replaced at a time.
        _world.OnRun = static _ => TaskState.Running;
        _world.Advance(60);

        Assert.Equal(["password-2", "password-2", "password-2"], _world.Running(follower).Select(SecretOf));
        Assert.Equal(State.Completed, _world.Service(follower).UpdateStatus.State);
        Assert.Equal("password.v2", _world.Service(follower).Spec.Task.Container.Secrets[0].SecretName);
        Assert.Equal(before, _world.Running(other).Select(static t => t.Id));
    }

    [Fact]
    public void NewVersion_ARuleRejectsIt_TheUpdatePausesUntilTheNextVersion()
    {
        CreateSecret(_world, 1);
        string id = CreateService(_world, "web", follows: true);
        CreateUnusableSecret(2);
        _world.Advance(60);

        Assert.Equal(State.Paused, _world.Service(id).UpdateStatus.State);
        Assert.Contains("secret password.v2 contains a private key", _world.Service(id).UpdateStatus.Message, StringComparison.Ordinal);
        Assert.Equal(["password-1", "password-1", "password-1"], _world.Running(id).Select(SecretOf));

        CreateSecret(_world, 3);
        _world.Advance(60);
        Assert.Equal(["password-3", "password-3", "password-3"], _world.Running(id).Select(SecretOf));
    }

    [Theory]
    [InlineData(TaskState.Starting, State.Updating)]
    [InlineData(TaskState.Failed, State.Paused)]
    public void NewVersion_IsRejectedDuringAnotherUpdate_ThatUpdateKeepsItsStatus(TaskState newTasks, State expected)
    {
        CreateSecret(_world, 1);
        string id = CreateService(_world, "web", follows: true);
        _world.OnRun = t => t.Spec.Container.Image == "web:2" ? newTasks : TaskState.Running;
        Update(id, static s => s.WithImage("web:2"));
        _world.Advance(10);
        UpdateStatus before = _world.Service(id).UpdateStatus;

        CreateUnusableSecret(2);
        _world.Advance(10);

        Assert.Equal(expected, before.State);
        Assert.Equal(before, _world.Service(id).UpdateStatus);
    }

    [Fact]
    public void AutomaticRollback_ToASecretThatWasRemoved_PausesWithTheReason()
    {
        CreateSecret(_world, 1);
        string id = CreateService(_world, "web", follows: true, static s =>
            s.Update = new UpdateConfig { FailureAction = UpdateConfig.Types.FailureAction.Rollback }
        );
        _world.OnRun = static _ => TaskState.Starting;
        CreateSecret(_world, 2);
        _world.Do(static tx => tx.Remove<Secret>("password-1"));

        _world.OnRun = static _ => TaskState.Failed;
        _world.Advance(60);

        Service service = _world.Service(id);
        Assert.Equal(State.Paused, service.UpdateStatus.State);
        Assert.EndsWith(
            "It cannot be rolled back: secret not found: password",
            StatusText.WithoutTags(service.UpdateStatus.Message),
            StringComparison.Ordinal
        );
        Assert.Equal("password-2", service.Spec.Task.Container.Secrets[0].SecretId);
    }

    [Fact]
    public void RolledBackVersion_HistoryIsLostAsInARestore_IsNotTriedAgain()
    {
        CreateSecret(_world, 1);
        string id = CreateService(_world, "web", follows: true, static s =>
            s.Update = new UpdateConfig { FailureAction = UpdateConfig.Types.FailureAction.Rollback }
        );
        _world.OnRun = static t => SecretOf(t) == "password-2" ? TaskState.Failed : TaskState.Running;
        CreateSecret(_world, 2);
        _world.Advance(120);

        _world.OnRun = static _ => TaskState.Running;
        _world.Do(static tx => tx.All<Resource>().ToList().ForEach(revision => tx.Remove<Resource>(revision.Id)));
        _world.StartNewTerm();
        _world.Advance(60);
        Assert.Equal(["password-1", "password-1", "password-1"], _world.Running(id).Select(SecretOf));

        CreateSecret(_world, 3);
        _world.Advance(60);
        Assert.Equal(["password-3", "password-3", "password-3"], _world.Running(id).Select(SecretOf));
    }

    [Fact]
    public void NewVersion_UpdateFails_IsRolledBackAndNotTriedAgain()
    {
        CreateSecret(_world, 1);
        string id = CreateService(_world, "web", follows: true, static s =>
            s.Update = new UpdateConfig { FailureAction = UpdateConfig.Types.FailureAction.Rollback }
        );
        _world.OnRun = static t => SecretOf(t) == "password-2" ? TaskState.Failed : TaskState.Running;
        CreateSecret(_world, 2);
        _world.Advance(120);

        Assert.Equal(State.RollbackCompleted, _world.Service(id).UpdateStatus.State);
        Assert.All(_world.Running(id), static t => Assert.Equal("password-1", SecretOf(t)));
        int writes = _world.Writes;
        _world.StartNewTerm();
        _world.Advance(600);
        Assert.Equal(writes, _world.Writes);

        // Other service updates keep the old version too. Only the next version triggers a new update.
        Update(id, static s => s.WithImage("web:2"));
        _world.Advance(60);
        Assert.All(_world.Running(id), static t => Assert.Equal("password-1", SecretOf(t)));
        CreateSecret(_world, 3);
        _world.Advance(60);
        Assert.Equal(["password-3", "password-3", "password-3"], _world.Running(id).Select(SecretOf));
    }

    [Fact]
    public void FirstVersion_WasRemovedAndCreatedAgain_IsTheLatest()
    {
        CreateSecret(_world, 1);
        CreateSecret(_world, 2);
        string id = CreateService(_world, "web", follows: true);
        _world.Advance(10);
        _world.Do(static tx => tx.Remove<Secret>("password-1"));

        CreateSecret(_world, 1, "password-new");
        _world.Advance(60);

        Assert.Equal(["password-new", "password-new", "password-new"], _world.Running(id).Select(SecretOf));
    }

    [Fact]
    public void NewService_WithAnOldVersion_StartsWithTheLatest()
    {
        CreateSecret(_world, 1);
        CreateSecret(_world, 2);
        string id = CreateService(_world, "web", follows: true);

        Assert.Equal(3, _world.Tasks(id).Count);
        Assert.All(_world.Tasks(id), static t => Assert.Equal("password-2", SecretOf(t)));
        Assert.Null(_world.Service(id).PreviousSpec);
    }

    [Fact]
    public void ExistingService_StartsToFollow_GetsTheLatest()
    {
        CreateSecret(_world, 1);
        string id = CreateService(_world, "web", follows: false);
        CreateSecret(_world, 2);
        _world.Advance(10);
        Assert.Equal("password-1", SecretOf(_world.Running(id)[0]));

        Update(id, Follow);
        _world.Advance(60);

        Assert.Equal(["password-2", "password-2", "password-2"], _world.Running(id).Select(SecretOf));
    }

    [Fact]
    public void VersionsOfAnotherKind_HaveNoEffect()
    {
        CreateSecret(_world, 1);
        string id = CreateService(_world, "web", follows: true);
        int writes = _world.Writes;
        var annotations = new Annotations();
        new DataVersion("password", 2).ApplyTo(annotations);
        _world.Do(tx =>
            tx.Create(
                new Config
                {
                    Id = "config-2",
                    Spec = new ConfigSpec { Annotations = annotations },
                }
            )
        );

        Assert.Equal(writes + 1, _world.Writes);
        Assert.Equal("password-1", SecretOf(_world.Running(id)[0]));
    }

    [Fact]
    public Task LeaderIsKilledAfterEachEntry_TheNextLeaderFinishesTheUpdate() =>
        new LeaderKills
        {
            Before = static world =>
            {
                CreateSecret(world, 1);
                CreateService(world, "web", follows: true);
                world.Advance(10);
            },
            Command = static world => CreateSecret(world, 2),
        }.RunAsync(
            static (world, where) =>
            {
                List<ClusterTask> running = world.Running("svc-web");
                Assert.True(
                    running.Count == 3 && running.All(static t => SecretOf(t) == "password-2"),
                    $"{where}: a task has the old secret"
                );
                IReadOnlyList<ServiceRevision> history = RevisionHistory.Read(world.View, world.Service("svc-web"));
                Assert.True(history.Count == 2, $"{where}: the history has {history.Count} specs");
            }
        );

    private static string SecretOf(ClusterTask task) => task.Spec.Container.Secrets[0].SecretId;

    private static void CreateSecret(World world, int version, string? id = null)
    {
        var annotations = new Annotations();
        new DataVersion("password", version).ApplyTo(annotations);
        world.Do(tx =>
            tx.Create(
                new Secret
                {
                    Id = id ?? $"password-{version}",
                    Spec = new SecretSpec { Annotations = annotations, Data = ByteString.CopyFromUtf8($"data {version}") },
                }
            )
        );
    }

    private static string CreateService(World world, string name, bool follows, Action<ServiceSpec>? change = null)
    {
        if (world.View.Count<Node>() == 0)
        {
            world.AddNodes(3);
        }

        string id = world.CreateService(TestSpecs.Replicated(name, 3, spec =>
            {
                spec.Task.Container.Secrets.Add(new SecretReference { SecretId = "password-1", SecretName = "password" });
                change?.Invoke(spec);
                if (follows)
                {
                    spec.Annotations.Labels[DataVersion.GetFollowLabel(ResourceType.Secret, "password")] = LatestVersions.Value;
                }
            }));
        world.RunAgents();
        return id;
    }

    private static ServiceSpec Follow(ServiceSpec spec)
    {
        ServiceSpec changed = spec.Clone();
        changed.Annotations.Labels[DataVersion.GetFollowLabel(ResourceType.Secret, "password")] = LatestVersions.Value;
        return changed;
    }

    private void CreateUnusableSecret(int version)
    {
        var annotations = new Annotations();
        new DataVersion("password", version).ApplyTo(annotations);
        var secret = new Secret
        {
            Id = "key",
            Spec = new SecretSpec { Annotations = annotations },
            Internal = true,
        };
        _world.Do(tx => tx.Create(secret));
    }

    // Updates a service as the control API does.
    private void Update(string id, Func<ServiceSpec, ServiceSpec> change) =>
        _world.Do(tx =>
        {
            Service service = tx.Get<Service>(id)!;
            new OrchestrationOptions().Admission.Write(tx, new SpecRequest(SpecCause.Update, service, change(service.Spec)));
        });
}
