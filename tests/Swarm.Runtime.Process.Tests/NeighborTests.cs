// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Unix.Internal;
using static Swarm.Runtime.Process.Tests.ExecutorFixture;

namespace Swarm.Runtime.Process.Tests;

/// <summary>A task of one service attacks a task of another service on the same node. Neither service sets a user.</summary>
[Level(TestLevel.Long)]
[Needs(TestMachine.Root)]
public sealed class NeighborTests : IAsyncDisposable
{
    private readonly ExecutorFixture _fixture = new();

    public NeighborTests() => _fixture.Options.DefaultUser = "";

    public ValueTask DisposeAsync() => _fixture.DisposeAsync();

    // A node that isn't running as root cannot switch users, so all tasks run as the node's user.
    private static string Expected => LibC.IsRoot ? "denied" : "done";

    [Theory]
    [InlineData("secret", "cat $SECRETS/password")]
    [InlineData("list of secrets", "ls $SECRETS")]
    [InlineData("environment", "cat /proc/$PID/environ")]
    [InlineData("memory", "cat /proc/$PID/maps | grep .")]
    [InlineData("open files", "ls -l /proc/$PID/fd/ | grep .")]
    [InlineData("directory by process", "ls /proc/$PID/cwd/")]
    [InlineData("signal", "kill -CONT $PID")]
    [InlineData("signal to the supervisor", "kill -CONT $(sed 's/.*) . \\([0-9]*\\) .*/\\1/' /proc/$PID/stat)")]
    [InlineData("priority", "renice -n 19 -p $PID")]
    [InlineData("read its directory", "cat $DIR/file")]
    [InlineData("write to its directory", "echo bad > $DIR/new")]
    [InlineData("pipe in its directory", "echo bad 1<> $DIR/pipe")]
    [InlineData("reported ports", "echo 80 > $DIR/../run/ports")]
    [InlineData("log", "cat $DIR/../log/stdout.raw")]
    [InlineData("record of the executor", "cat $DIR/../task.json")]
    [InlineData("read its file in /tmp", "cat /tmp/$NAME")]
    [InlineData("delete its file in /tmp", "mv /tmp/$NAME /tmp/$NAME.moved && mv /tmp/$NAME.moved /tmp/$NAME")]
    [InlineData("pipe in /tmp", "echo bad 1<> /tmp/$NAME.pipe")]
    [InlineData("read its shared memory", "cat /dev/shm/$NAME")]
    [InlineData("write to its shared memory", "echo bad >> /dev/shm/$NAME")]
    public async Task Attack_TaskOfAnotherService_IsDenied(string target, string command)
    {
        string name = Path.GetFileName(_fixture.Options.StateDirectory) + "-own";
        try
        {
            ITaskController victim = Create(
                "victim",
                $"echo private > file; echo private > /tmp/{name}; echo private > /dev/shm/{name}; mkfifo pipe /tmp/{name}.pipe; echo 1; "
                    + "echo \"ready $$ $SWARM_SECRETS_DIR $PWD\"; exec sleep 1000"
            );
            await victim.PrepareAsync();
            await victim.StartAsync();
            string[] words = (await SaidAsync(victim, "ready ")).Split(' ');

            // The shell reports the outcome of redirections on stderr.
            ITaskController attacker = Create(
                "attacker",
                $"PID={words[0]} SECRETS={words[1]} DIR={words[2]} NAME={name}; exec 2>/dev/null; "
                    + $"if {{ {command}; }} >/dev/null; then echo done; else echo denied; fi"
            );
            await attacker.PrepareAsync();
            await attacker.StartAsync();
            await WaitAsync(attacker);

            Assert.Equal($"{target}: {Expected}", $"{target}: {(await LogsAsync(attacker))[^1]}");
            Assert.True(IsAlive(words[0]));
        }
        finally
        {
            new List<string> { $"/tmp/{name}", $"/tmp/{name}.pipe", $"/dev/shm/{name}" }.ForEach(File.Delete);
        }
    }

    [Fact]
    public async Task Start_ServicesWithoutUser_HaveTheirOwnUsersAndHomes()
    {
        const string script =
            "echo $(id -u) $(id -g) $(id -G); [ \"$HOME\" = \"$PWD\" ] && touch $HOME/file; [ $USER = $LOGNAME ] && umask";
        string[] first = await OutputAsync("a1", "a", script);
        string[] replica = await OutputAsync("a2", "a", script);
        string[] other = await OutputAsync("b1", "b", script);
        Assert.Equal(first[0], replica[0]);
        if (!LibC.IsRoot)
        {
            Assert.Equal(first[0], other[0]);
            return;
        }

        Assert.NotEqual(first[0], other[0]);
        Assert.Equal("0007", first[^1]);
        string[] ids = first[0].Split(' ');
        Assert.Equal([ids[0], ids[0], ids[0]], ids);
        Assert.InRange(uint.Parse(ids[0]), 30_000u, (uint)int.MaxValue);
    }

    [Fact]
    public async Task Restart_OfTheAgent_TaskKeepsItsUserForNewPrograms()
    {
        ITaskController controller = Create("web", "echo user $(id -u); exec sleep 1000");
        await controller.PrepareAsync();

        // The options don't affect a prepared task, because its user already owns its files.
        _fixture.Options.DefaultUser = Environment.UserName;
        await _fixture.RestartAsync();
        controller = Create("web", "echo user $(id -u); exec sleep 1000");
        await controller.StartAsync();
        string user = await SaidAsync(controller, "user ");
        await _fixture.RestartAsync();
        controller = Create("web", "");
        await using ITaskExec exec = await ((ITaskExecSource)controller).StartExecAsync(
            new ExecStart { Command = { "sh", "-c", $"[ $(id -u) = {user} ]" } }
        );
        Assert.Equal(0, await exec.WaitAsync());
        Assert.Equal(LibC.IsRoot, user != $"{LibC.geteuid()}");
    }

    [Fact]
    public async Task Restart_WithAnotherDefaultUser_NewProgramsHaveItsUser()
    {
        _fixture.Options.DefaultUser = LibC.IsRoot ? "nobody" : "";
        ITaskController controller = Create("web", "echo user $(id -u); exec sleep 1000");
        await controller.PrepareAsync();
        await controller.StartAsync();
        string user = await SaidAsync(controller, "user ");
        _fixture.Options.DefaultUser = "";
        await _fixture.RestartAsync();
        await using ITaskExec exec = await ((ITaskExecSource)Create("web", "")).StartExecAsync(
            new ExecStart { Command = { "sh", "-c", $"[ $(id -u) = {user} ]" } }
        );
        Assert.Equal(0, await exec.WaitAsync());
    }

    private ITaskController Create(string service, string script)
    {
        ClusterTask task = _fixture.Task(Shell(script), service);
        task.ServiceAnnotations.Name = service;
        task.Spec.ResourceReferences.Add(new ResourceReference { ResourceId = "id1", ResourceType = ResourceType.Secret });
        return _fixture.Executor.CreateController(task, new OneSecret());
    }

    private async Task<string[]> OutputAsync(string id, string service, string script)
    {
        ClusterTask task = _fixture.Task(Shell(script), id);
        task.ServiceAnnotations.Name = service;
        ITaskController controller = _fixture.Executor.CreateController(task, ITaskDependencies.None);
        await controller.PrepareAsync();
        await controller.StartAsync();
        await WaitAsync(controller);
        return await LogsAsync(controller);
    }

    private sealed class OneSecret : ITaskDependencies
    {
        public Secret GetSecret(string id) =>
            new()
            {
                Id = id,
                Spec = new SecretSpec
                {
                    Annotations = new Annotations { Name = "password" },
                    Data = ByteString.CopyFromUtf8("hush"),
                },
            };

        public Config? GetConfig(string id) => null;
    }
}
