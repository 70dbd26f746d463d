// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Runtime.Internal;

namespace Swarm.Runtime.Process.Tests;

[Level(TestLevel.Long)]
public sealed class BadInputTests : IAsyncDisposable
{
    private readonly ExecutorFixture _fixture = new();

    public static TheoryData<ProcessSpec, string> Rejected =>
        new()
        {
            { new ProcessSpec(), "the spec does not specify a command" },
            {
                new ProcessSpec { Command = "no-such-program-xyz" },
                "command not found: no-such-program-xyz (PATH is "
            },
            {
                new ProcessSpec { Command = "/no/such/program" },
                "command not found: /no/such/program"
            },
            {
                new ProcessSpec { Command = "/etc/passwd" },
                "command is not executable: /etc/passwd"
            },
            {
                new ProcessSpec { Command = "/usr" },
                "command is a directory: /usr"
            },
            {
                new ProcessSpec { Command = "bin/sh" },
                "command must be an absolute path, or a name to look up in PATH: bin/sh"
            },
            {
                new ProcessSpec { Command = "sh", Dir = "/no/such/dir" },
                "working directory does not exist: /no/such/dir"
            },
            {
                new ProcessSpec { Command = "sh", Dir = "/etc/passwd" },
                "working directory is not a directory: /etc/passwd"
            },
            {
                new ProcessSpec { Command = "sh", Dir = "usr" },
                "working directory must be an absolute path: usr"
            },
            {
                new ProcessSpec { Command = "sh", User = "no-such-user" },
                "unknown user: no-such-user"
            },
            {
                new ProcessSpec { Command = "sh", User = "root:no-such-group" },
                "unknown group: no-such-group"
            },
            {
                new ProcessSpec { Command = "sh", User = "54321" },
                "unknown user: 54321. A uid without an account needs a group"
            },
            {
                new ProcessSpec { Command = "sh", StopSignal = "SIGWHAT" },
                "unknown stop signal: SIGWHAT. Use a name such as SIGTERM"
            },
            {
                new ProcessSpec { Command = "sh", StopSignal = "65" },
                "unknown stop signal: 65."
            },
            {
                new ProcessSpec { Command = "sh", Env = { "NOVALUE" } },
                "environment variable 'NOVALUE' is not of the form NAME=VALUE"
            },
            {
                new ProcessSpec { Command = "sh", Env = { "a.b=c" } },
                "environment variable name 'a.b' is invalid: use letters"
            },
            {
                new ProcessSpec { Command = "sh", Env = { "SWARM_TASK_ID=x" } },
                "environment variable SWARM_TASK_ID is reserved for the executor"
            },
            {
                new ProcessSpec { Command = "sh", Args = { "a\0b" } },
                "command, arguments, environment and directory cannot contain a NUL"
            },
            {
                new ProcessSpec { Command = "sh", Args = { new string('x', 128 * 1024) } },
                "an argument or variable is too long: the maximum is 131071 bytes"
            },
            {
                new ProcessSpec { Command = "sh", StopGracePeriod = Duration.FromTimeSpan(TimeSpan.FromSeconds(-1)) },
                "the stop grace period must not be negative"
            },
        };

    public ValueTask DisposeAsync() => _fixture.DisposeAsync();

    [Theory]
    [MemberData(nameof(Rejected))]
    public async Task Prepare_BadSpecification_IsRejectedWithTheReasonAndLeavesNothing(ProcessSpec spec, string reason)
    {
        ITaskController controller = _fixture.Controller(spec);
        var error = await Assert.ThrowsAsync<TaskControllerException>(() => controller.PrepareAsync());
        Assert.StartsWith(reason, error.Message);
        Assert.Equal(reason.StartsWith("command ", StringComparison.Ordinal), error.Reason == Core.Internal.StatusReason.CommandNotFound);
        Assert.Equal(TaskOutcomeKind.Failed, TaskControllerException.Classify(error));
        Assert.Empty(Directory.GetFileSystemEntries(_fixture.TasksDirectory));
    }

    [Fact]
    public async Task Prepare_FileWithoutExecuteBitInPath_SaysThatItIsNotExecutable()
    {
        string folder = Path.Combine(_fixture.Options.StateDirectory, "bin");
        Directory.CreateDirectory(folder);
        File.WriteAllText(Path.Combine(folder, "tool"), "#!/bin/sh\n");
        _fixture.Options.SearchPath = folder;
        ITaskController controller = _fixture.Controller(new ProcessSpec { Command = "tool" });
        var error = await Assert.ThrowsAsync<TaskControllerException>(() => controller.PrepareAsync());
        MessageAssert.Mentions(error.Message, "not executable", $"{folder}/tool");
    }

    [Fact]
    public async Task Prepare_WrongPayload_SaysSo()
    {
        var broken = new Any { TypeUrl = Any.Pack(new ProcessSpec()).TypeUrl, Value = ByteString.CopyFrom(0xff, 0xff) };
        foreach (Any? payload in new[] { null, Any.Pack(new InProcessSpec()), broken })
        {
            var generic = new GenericRuntimeSpec { Kind = "process", Payload = payload };
            var task = new ClusterTask
            {
                Id = "t1",
                Spec = new TaskSpec { Generic = generic },
            };
            ITaskController controller = _fixture.Executor.CreateController(task, ITaskDependencies.None);
            Assert.Contains("ProcessSpec", (await Assert.ThrowsAsync<TaskControllerException>(() => controller.PrepareAsync())).Message);
        }
    }

    [Theory]
    [InlineData(1L, 0L, "this node does not support a memory limit")]
    [InlineData(0L, 1L, "this node does not support a cpu limit")]
    [InlineData(-1L, 0L, "memory and CPU limits must not be negative")]
    public async Task Prepare_LimitsThatCannotBeKept_AreRejected(long memory, long cpu, string reason)
    {
        ClusterTask task = _fixture.Task(ExecutorFixture.Shell("exit 0"));
        task.Spec.Resources = new ResourceRequirements
        {
            Limits = new Resources { MemoryBytes = memory, NanoCpus = cpu },
        };
        ITaskController controller = _fixture.Executor.CreateController(task, ITaskDependencies.None);
        Assert.StartsWith(reason, (await Assert.ThrowsAsync<TaskControllerException>(() => controller.PrepareAsync())).Message);
    }

    [Theory]
    [InlineData("../escape")]
    [InlineData("")]
    [InlineData("a b")]
    public void CreateController_IdThatIsNoName_IsRejected(string id)
    {
        var error = Assert.Throws<SwarmException>(() => _fixture.Controller(ExecutorFixture.Shell("exit 0"), id));
        Assert.Equal(SwarmErrorCode.InvalidArgument, error.Code);
    }

    [Fact]
    public void CreateController_OtherRuntime_IsRejected()
    {
        var task = new ClusterTask
        {
            Id = "t1",
            Spec = new TaskSpec { Container = new ContainerSpec() },
        };
        Assert.False(_fixture.Executor.CanRun(task));
        var error = Assert.Throws<SwarmException>(() => _fixture.Executor.CreateController(task, ITaskDependencies.None));
        MessageAssert.Mentions(error.Message, "t1", "'docker'", "'process'");
    }

    [Fact]
    public void New_StateDirectoryInUse_IsRejected()
    {
        var error = Assert.Throws<SwarmException>(() => new ProcessExecutor(_fixture.Options));
        Assert.Contains("is in use by another agent", error.Message);
    }

    [Fact]
    public void New_StateDirectoryCannotBeMade_IsRejected()
    {
        var options = new ProcessExecutorOptions { StateDirectory = "/proc/no/such" };
        var error = Assert.Throws<SwarmException>(() => new ProcessExecutor(options));
        Assert.StartsWith("cannot create state directory /proc/no/such: ", error.Message);
    }

    [Theory]
    [InlineData("", "ProcessExecutorOptions.StateDirectory must be set.")]
    [InlineData("relative", "ProcessExecutorOptions.StateDirectory must be an absolute path.")]
    public void New_BadOptions_AreRejectedByName(string directory, string message) =>
        Assert.Equal(
            message,
            Assert.Throws<ArgumentException>(() => new ProcessExecutor(new ProcessExecutorOptions { StateDirectory = directory })).Message
        );
}
