// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Win32.SafeHandles;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Unix;
using Swarm.Unix.Internal;

namespace Swarm.Runtime.Process.Tests;

[Level(TestLevel.Long)]
[Needs(TestMachine.Root)]
public sealed class ServiceUsersTests : IDisposable
{
    private readonly string _tasks = Directory.CreateTempSubdirectory("swarm-users-test-").FullName;

    public void Dispose() => Directory.Delete(_tasks, recursive: true);

    [Theory]
    [InlineData("         0          0 4294967295", 0x7800_0000u)]
    [InlineData("0 100000 65536\n", 30_000u)]
    [InlineData("0 1000 1\n1 100000 65536\n", 30_000u)]
    [InlineData("0 1000 1", null)]
    [InlineData("0 100000 40000\n50000 200000 15536", null)]
    public void SelectRange_MapOfTheNamespace_IsUsed(string map, uint? first)
    {
        Assert.Equal(first, ServiceUsers.SelectRange(map, "0 0 4294967295")?.First);
        Assert.Equal(first, ServiceUsers.SelectRange("0 0 4294967295", map)?.First);
    }

    [Fact]
    public void Reserve_ManyServices_EachHasItsOwnUserAlsoAfterARestart()
    {
        const int count = 2000;
        ServiceUsers users = Create();
        uint[] ids = [.. Enumerable.Range(0, count).Select(i => users.Reserve(Task($"t{i}", $"service{i % (count / 2)}")).Id)];
        Assert.Equal(count / 2, ids.Distinct().Count());
        Assert.Equal(ids[..(count / 2)], ids[(count / 2)..]);

        // The next agent finds the user in the record, even if the service would now get a different one.
        Directory.CreateDirectory(Path.Combine(_tasks, "t0"));
        new TaskRecord
        {
            TaskId = "t0",
            StopSignal = 15,
            StopGrace = TimeSpan.Zero,
            DependencyDirectory = "/",
            ServiceUser = new ServiceUser(ids[1], "service0"),
        }.Save(Path.Combine(_tasks, "t0", "task.json"));
        ServiceUsers next = Create();
        Assert.Equal(ids[1], next.Reserve(Task("new", "service0")).Id);
        Assert.NotEqual(ids[1], next.Reserve(Task("t1", "service1")).Id);
    }

    [Fact]
    public void Reserve_AfterAllTasksOfAServiceAreRemoved_ItsUserIsFreeAndTheSameAgain()
    {
        ServiceUsers users = Create();
        ServiceUser first = users.Reserve(Task("t1", "web"));
        users.Release("t1");
        Assert.Equal(first, users.Reserve(Task("t2", "web")));
        Assert.NotEqual(users.Reserve(Task("t3", "")), users.Reserve(Task("t4", "")));

        // Another node on the same machine can belong to a different cluster, with unrelated services of the same names.
        var other = new ServiceUsers(Directory.CreateDirectory(Path.Combine(_tasks, "other")).FullName, NullLogger.Instance);
        Assert.NotEqual(first, other.Reserve(Task("t2", "web")));
    }

    [Fact]
    public void Reserve_UserOfARunningProcess_IsNotUsed()
    {
        uint expected = Create().Reserve(Task("t1", "web")).Id;
        if (!LibC.IsRoot)
        {
            Assert.False(ProcessTable.HasProcessOwnedBy(expected));
            Assert.True(ProcessTable.HasProcessOwnedBy(LibC.geteuid()));
            return;
        }

        // For example, a task from another node on this machine.
        (SafeFileHandle read, SafeFileHandle write) = ProcessWatcher.Pipe();
        using (read)
        {
            int pid;
            using (write)
            {
                pid = Spawner.Start(
                    ["/bin/cat"],
                    [],
                    [((int)read.DangerousGetHandle(), 0)],
                    new UserAccount("other", expected, expected, [expected], "/")
                );
                Assert.NotEqual(expected, Create().Reserve(Task("t1", "web")).Id);
            }

            ExecutorFixture.AwaitDeath(pid);
            _ = LibC.waitpid(pid, out _, 0);
        }

        Assert.Equal(expected, Create().Reserve(Task("t1", "web")).Id);
    }

    [Fact]
    public void Reserve_TasksWithVolumes_UserCanAlwaysUseTheFiles()
    {
        ServiceUsers users = Create();
        string[] volumes = [.. Enumerable.Range(0, 4).Select(i => Directory.CreateDirectory(Path.Combine(_tasks, $"v{i}")).FullName)];
        if (!LibC.IsRoot)
        {
            Assert.Null(users.Reserve(Task("t1", "db"), [volumes[0]]));
            return;
        }

        // A new volume belongs to its first service. Another service later gets the same user.
        Directory.CreateDirectory(Path.Combine(volumes[0], "lost+found"));
        ServiceUser db = users.Reserve(Task("t1", "db"), [volumes[0]])!;
        Assert.Equal(users.Reserve(Task("t2", "db")), db);
        File.WriteAllText(Path.Combine(volumes[0], "file"), "");
        Assert.Equal(db.Id, FileStatus.Get(volumes[0]).User);
        Assert.Equal(db.Id, users.Reserve(Task("t3", "other"), [volumes[0], volumes[1]])!.Id);
        Assert.NotEqual(db.Id, users.Reserve(Task("t4", "other")).Id);

        // A stopped task reserves no user, even if the storage responds later.
        Assert.ThrowsAny<OperationCanceledException>(() =>
            users.Reserve(Task("t7", "late"), [volumes[1]], new CancellationToken(canceled: true))
        );

        // Older versions run these tasks as nobody.
        File.WriteAllText(Path.Combine(volumes[2], "file"), "");
        Assert.Null(users.Reserve(Task("t5", "db"), [volumes[2], volumes[3]]));
        Assert.Equal(0u, FileStatus.Get(volumes[3]).User);
        Assert.Contains(
            "belong to different users",
            Assert.Throws<TaskControllerException>(() => users.Reserve(Task("t6", "db"), [volumes[0], volumes[2]])).Message
        );
    }

    private static ClusterTask Task(string id, string service) =>
        new()
        {
            Id = id,
            ServiceId = service,
            ServiceAnnotations = new Annotations { Name = service },
            Spec = new TaskSpec(),
        };

    private ServiceUsers Create() => new(_tasks, NullLogger.Instance);
}
