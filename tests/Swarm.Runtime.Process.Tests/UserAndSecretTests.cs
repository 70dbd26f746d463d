// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Unix;
using Swarm.Unix.Internal;
using static Swarm.Runtime.Process.Tests.ExecutorFixture;

namespace Swarm.Runtime.Process.Tests;

[Level(TestLevel.Long)]
[Needs(TestMachine.Root)]
public sealed class UserAndSecretTests : IAsyncDisposable
{
    private readonly ExecutorFixture _fixture = new();

    public ValueTask DisposeAsync() => _fixture.DisposeAsync();

    [Fact]
    [Level(TestLevel.Smoke)]
    public async Task Start_AsAnotherUser_HasNoRootPrivileges()
    {
        ProcessSpec spec = Shell(
            "grep -E '^(Uid|Gid|Groups|CapPrm|CapEff):' /proc/$$/status | tr -s '\\t ' ' '; "
                + "echo $USER $HOME; echo to stderr > /dev/stderr; touch mine"
        );
        spec.User = "nobody";
        if (!LibC.IsRoot)
        {
            var error = await Assert.ThrowsAsync<TaskControllerException>(() => _fixture.Controller(spec).PrepareAsync());
            MessageAssert.Mentions(error.Message, "user nobody", "root");
            return;
        }

        UserAccount nobody = UserAccount.Find("nobody");
        string[] lines = await _fixture.OutputAsync(spec);
        Assert.Contains($"Uid: {nobody.Uid} {nobody.Uid} {nobody.Uid} {nobody.Uid}", lines);
        Assert.Contains($"Gid: {nobody.Gid} {nobody.Gid} {nobody.Gid} {nobody.Gid}", lines);
        Assert.Contains($"Groups: {string.Join(' ', nobody.Groups)}", lines.Select(static line => line.TrimEnd()));
        Assert.Contains("CapPrm: 0000000000000000", lines);
        Assert.Contains("CapEff: 0000000000000000", lines);
        Assert.Contains($"nobody {nobody.Home}", lines);
        Assert.Contains("to stderr", lines);
        string mine = Path.Combine(_fixture.TasksDirectory, "t1", "work", "mine");
        FileStatus status = FileStatus.Get(mine);
        Assert.Equal((nobody.Uid, nobody.Gid), (status.User, status.Group));

        // This process still runs as root, and so does the next task.
        Assert.Contains("Uid:\t0\t0\t0\t0", File.ReadAllText("/proc/self/status"));
        Assert.Equal(["0"], await _fixture.OutputAsync(Shell("id -u"), "t2"));
    }

    [Fact]
    public void Create_DefaultUserDoesNotExist_IsRejected() =>
        Assert.Equal(
            "ProcessExecutorOptions.DefaultUser: unknown user: no-such-user. (Parameter 'options')",
            Assert
                .Throws<ArgumentException>(() =>
                    new ProcessExecutor(new ProcessExecutorOptions { StateDirectory = "/unused", DefaultUser = "no-such-user" })
                )
                .Message
        );

    [Fact]
    public void NeedsServiceUser_WorkingDirectoryOfNobody_TaskStillRunsAsNobody()
    {
        ProcessSpec spec = Shell("pwd");
        spec.Dir = Directory.CreateDirectory(Path.Combine(_fixture.Options.StateDirectory, "data")).FullName;
        var options = new ProcessExecutorOptions { StateDirectory = _fixture.Options.StateDirectory };
        Assert.Equal(LibC.IsRoot, ProcessPlanner.NeedsServiceUser(_fixture.Task(spec), options));

        _ = LibC.fchownat(LibC.CurrentDirectory, in LibC.ToCString(spec.Dir)[0], UserAccount.FindNobody().Uid, uint.MaxValue, 0);
        Assert.False(ProcessPlanner.NeedsServiceUser(_fixture.Task(spec), options));
    }

    [Fact]
    public async Task Prepare_DirectoriesClosedToTheUser_AreRejectedByName()
    {
        string closed = Path.Combine(_fixture.Options.StateDirectory, "closed");
        Directory.CreateDirectory(Path.Combine(closed, "in"), UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
        File.SetUnixFileMode(closed, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
        ProcessSpec spec = Shell("pwd");
        spec.User = "nobody";
        spec.Dir = Path.Combine(closed, "in");
        var error = await Assert.ThrowsAsync<TaskControllerException>(() => _fixture.Controller(spec).PrepareAsync());
        if (!LibC.IsRoot)
        {
            MessageAssert.Mentions(error.Message, "user nobody", "root");
            return;
        }

        Assert.StartsWith($"user nobody cannot access {closed}/in: permission denied on {closed}/in. ", error.Message);
        Assert.Contains("'swarmd --process-user USER'", error.Message);
    }

    [Fact]
    public async Task Start_StateDirectoryClosedToTheUser_TaskStillHasItsOwnDirectory()
    {
        Directory.CreateDirectory(_fixture.TasksDirectory);
        File.SetUnixFileMode(_fixture.Options.StateDirectory, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
        ProcessSpec spec = Shell(
            "pwd; echo content > file; cat file; echo 80 > \"$SWARM_PORTS_FILE\" && echo written; ls /proc/self/fd | wc -l"
        );
        spec.User = LibC.IsRoot ? "nobody" : "";
        string work = Path.Combine(_fixture.TasksDirectory, "t1", "work");
        Assert.Equal([work, "content", "written", "4"], await _fixture.OutputAsync(spec));
        Assert.Equal("80\n", File.ReadAllText(Path.Combine(_fixture.TasksDirectory, "t1", "run", "ports")));

        // In a different working directory, a relative path would point to the wrong file.
        ProcessSpec elsewhere = Shell("pwd; echo $SWARM_PORTS_FILE");
        elsewhere.User = spec.User;
        elsewhere.Dir = "/";
        Assert.Equal(["/", Path.Combine(_fixture.TasksDirectory, "t2", "run", "ports")], await _fixture.OutputAsync(elsewhere, "t2"));
    }

    [Fact]
    public async Task Prepare_SecretsInADirectoryClosedToTheUser_AreRejected()
    {
        string closed = Path.Combine(_fixture.Options.StateDirectory, "closed");
        Directory.CreateDirectory(closed, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
        _fixture.Options.SecretsDirectory = Path.Combine(closed, "secrets");
        await _fixture.RestartAsync();
        ProcessSpec spec = Shell("exit 0");
        spec.User = LibC.IsRoot ? "nobody" : "";
        ClusterTask task = _fixture.Task(spec);
        task.Spec.ResourceReferences.Add(new ResourceReference { ResourceId = "id1", ResourceType = ResourceType.Secret });
        ITaskController controller = _fixture.Executor.CreateController(task, new Dependencies("password"));
        if (!LibC.IsRoot)
        {
            // The task has the same user as the agent, which owns the directory.
            await controller.PrepareAsync();
            return;
        }

        var error = await Assert.ThrowsAsync<TaskControllerException>(() => controller.PrepareAsync());
        Assert.Contains($"permission denied on {closed}. ", error.Message);
        Assert.Empty(Directory.GetFileSystemEntries(_fixture.TasksDirectory));
    }

    [Fact]
    public void Lock_StateDirectory_OtherUsersCannotOpenIt() =>
        Assert.Equal(
            UnixFileMode.UserRead | UnixFileMode.UserWrite,
            File.GetUnixFileMode(Path.Combine(_fixture.Options.StateDirectory, "lock"))
        );

    [Fact]
    public void Find_UserAndGroup_AreReadInEachForm()
    {
        Assert.Equal((0u, 0u), (UserAccount.Find("root").Uid, UserAccount.Find("root").Gid));
        Assert.Equal("root", UserAccount.Find("0").Name);
        Assert.Equal((0u, 12345u), (UserAccount.Find("root:12345").Uid, UserAccount.Find("root:12345").Gid));
        UserAccount unnamed = UserAccount.Find("54321:54322");
        Assert.Equal((54321u, 54322u, "/"), (unnamed.Uid, unnamed.Gid, unnamed.Home));
        Assert.Equal([54322u], unnamed.Groups);
    }

    [Fact]
    [Level(TestLevel.Smoke)]
    public async Task Prepare_SecretsAndConfigs_AreReadOnlyFilesOfTheTasksUser()
    {
        ProcessSpec spec = Shell(
            "cat $SWARM_SECRETS_DIR/password; echo; cat $SWARM_CONFIGS_DIR/app.json; echo; "
                + "stat -c '%a %U' $SWARM_SECRETS_DIR $SWARM_SECRETS_DIR/*"
        );
        string user = LibC.IsRoot ? "nobody" : Environment.UserName;
        spec.User = LibC.IsRoot ? user : "";
        ClusterTask task = _fixture.Task(spec);
        task.Spec.ResourceReferences.Add(new ResourceReference { ResourceId = "id1", ResourceType = ResourceType.Secret });
        task.Spec.ResourceReferences.Add(new ResourceReference { ResourceId = "id2", ResourceType = ResourceType.Config });
        ITaskController controller = _fixture.Executor.CreateController(task, new Dependencies("password"));
        await controller.PrepareAsync();
        string directory = _fixture.Record().DependencyDirectory;
        await controller.StartAsync();
        await WaitAsync(controller);
        Assert.Equal(["hush", "{}", $"500 {user}", $"400 {user}"], await LogsAsync(controller));

        // A task runs only once. Its secrets are deleted when it ends, even if the task itself is kept.
        Assert.False(Directory.Exists(directory));
        await controller.RemoveAsync();
        Assert.Empty(Directory.GetFileSystemEntries(_fixture.TasksDirectory));
    }

    [Fact]
    public async Task Prepare_SecretNotOnTheNode_IsTemporaryAndLeavesNothing()
    {
        ClusterTask task = _fixture.Task(Shell("exit 0"));
        task.Spec.ResourceReferences.Add(new ResourceReference { ResourceId = "absent", ResourceType = ResourceType.Secret });
        ITaskController controller = _fixture.Executor.CreateController(task, new Dependencies("password"));
        var error = await Assert.ThrowsAsync<TaskControllerException>(() => controller.PrepareAsync());
        Assert.Equal(TaskControllerErrorKind.Temporary, error.Kind);
        MessageAssert.Mentions(error.Message, "not yet received", "secret absent");
        Assert.Empty(Directory.GetFileSystemEntries(_fixture.TasksDirectory));
    }

    [Theory]
    [InlineData("../../etc/cron.d/x")]
    [InlineData("..")]
    public async Task Prepare_SecretWhoseNameIsNoFileName_IsRejected(string name)
    {
        ClusterTask task = _fixture.Task(Shell("exit 0"));
        task.Spec.ResourceReferences.Add(new ResourceReference { ResourceId = "id1", ResourceType = ResourceType.Secret });
        ITaskController controller = _fixture.Executor.CreateController(task, new Dependencies(name));
        var error = await Assert.ThrowsAsync<TaskControllerException>(() => controller.PrepareAsync());
        MessageAssert.Mentions(error.Message, $"file name '{name}'");
    }

    private sealed class Dependencies(string secretName) : ITaskDependencies
    {
        public Secret? GetSecret(string id) =>
            id != "id1"
                ? null
                : new Secret
                {
                    Id = id,
                    Spec = new SecretSpec
                    {
                        Annotations = new Annotations { Name = secretName },
                        Data = ByteString.CopyFromUtf8("hush"),
                    },
                };

        public Config? GetConfig(string id) =>
            id != "id2"
                ? null
                : new Config
                {
                    Id = id,
                    Spec = new ConfigSpec
                    {
                        Annotations = new Annotations { Name = "app.json" },
                        Data = ByteString.CopyFromUtf8("{}"),
                    },
                };
    }
}
