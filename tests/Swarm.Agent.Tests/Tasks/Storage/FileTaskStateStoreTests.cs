// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Tests.Agents;

namespace Swarm.Agent.Tests;

public sealed class FileTaskStateStoreTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("swarm-agent-").FullName;

    private string FilePath => Path.Combine(_directory, "worker", "tasks.db");

    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    public async Task DataAndBlobs_Reopened_SurviveUnlessPruned()
    {
        StoredTask task = Put("a", TaskState.Running).Value! with { Data = Google.Protobuf.ByteString.CopyFromUtf8("deadline") };
        await using (var first = new FileTaskStateStore(FilePath))
        {
            await first.WriteAsync([new("a", task)], Cancelled);
            await first.Blobs.WriteAsync("a", "out", 0, "1234"u8.ToArray(), flush: false, Cancelled);
            await first.Blobs.WriteAsync("a", "out", 2, "x"u8.ToArray(), flush: true, Cancelled);
            await first.Blobs.WriteAsync("orphan", "out", 0, "1"u8.ToArray(), flush: false, Cancelled);
        }

        await using var store = new FileTaskStateStore(FilePath);
        Assert.Equal(task, Assert.Single(await store.LoadAsync(Cancelled)));
        await store.Blobs.PruneAsync(["a"], Cancelled);

        Assert.Equal("2x"u8.ToArray(), await store.Blobs.ReadAsync("a", "out", 1, 10, Cancelled));
        Assert.Empty(await store.Blobs.ListAsync("orphan", Cancelled));
        await Assert.ThrowsAsync<SwarmException>(() => store.Blobs.DeleteAsync("..", null, Cancelled));
    }

    [Fact]
    public async Task Write_ThenLoadByAnother_GivesEverythingInOrder()
    {
        await using (var store = new FileTaskStateStore(FilePath))
        {
            Assert.Empty(await store.LoadAsync(Cancelled));
            TaskStateWrite[] first =
            [
                Put("b", TaskState.Running),
                Put("a", null),
                Put("c", TaskState.Failed, assigned: false),
                Put("d", null),
            ];
            TaskStateWrite[] second = [Put("b", TaskState.Complete), new("d", null), new("unknown", null)];
            await store.WriteAsync(first, Cancelled);
            await store.WriteAsync(second, Cancelled);
        }

        await using var next = new FileTaskStateStore(FilePath);
        IReadOnlyList<StoredTask> tasks = await next.LoadAsync(Cancelled);
        Assert.Equal(["a", "b", "c"], tasks.Select(static task => task.Task.Id));
        Assert.Equal([null, TaskState.Complete, TaskState.Failed], tasks.Select(static task => task.Status?.State));
        Assert.Equal([true, true, false], tasks.Select(static task => task.IsAssigned));
        Assert.Equal(Put("a", null).Value!.Task, tasks[0].Task);
    }

    [Fact]
    public async Task Load_NewFile_IsForTheOwnerOnly()
    {
        await using var store = new FileTaskStateStore(FilePath);
        await store.LoadAsync(Cancelled);
        await store.WriteAsync([Put("a", null)], Cancelled);
        foreach (string file in Directory.GetFiles(Path.GetDirectoryName(FilePath)!))
        {
            Assert.True(TestFilePermissions.IsPrivate(file));
        }
    }

    // Otherwise a node with a full disk could not start, and its tasks would be replaced.
    [Fact]
    public async Task Load_ExistingFile_WritesNothing()
    {
        await using (var store = new FileTaskStateStore(FilePath))
        {
            await store.LoadAsync(Cancelled);
            await store.WriteAsync([Put("a", null)], Cancelled);
        }

        await File.AppendAllTextAsync(FilePath, "an incomplete record", Cancelled);
        byte[] before = await File.ReadAllBytesAsync(FilePath, Cancelled);
        await using var next = new FileTaskStateStore(FilePath);
        Assert.Single(await next.LoadAsync(Cancelled));
        Assert.Equal(before, await File.ReadAllBytesAsync(FilePath, Cancelled));
    }

    [Fact]
    public async Task Copy_AtAnyMoment_HoldsEveryWriteThatWasAcknowledged()
    {
        var chance = new Random(5);
        await using var store = new FileTaskStateStore(FilePath);
        await store.LoadAsync(Cancelled);
        var model = new SortedDictionary<string, TaskState?>(StringComparer.Ordinal);
        for (int i = 0; i < 300; i++)
        {
            string id = $"t{chance.Next(20):00}";
            TaskState? state = chance.Next(4) == 0 ? null : TaskState.Running;
            bool remove = chance.Next(5) == 0;
            await store.WriteAsync([remove ? new TaskStateWrite(id, null) : Put(id, state, padding: chance.Next(20_000))], Cancelled);
            if (remove)
            {
                model.Remove(id);
            }
            else
            {
                model[id] = state;
            }

            if (i % 10 == 0)
            {
                await using var crashed = new FileTaskStateStore(CopyFile($"copy-{i}"));
                IReadOnlyList<StoredTask> tasks = await crashed.LoadAsync(Cancelled);
                Assert.Equal(model, tasks.ToDictionary(static task => task.Task.Id, static task => task.Status?.State));
            }
        }

        // The writes totaled about 2.4 MB.
        Assert.InRange(new FileInfo(FilePath).Length, 1, 1_500_000);
    }

    // After a power loss, the tail of a file can be missing or zero-filled.
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Load_LastWriteIsIncomplete_HasAllWritesBeforeIt_AndContinues(bool hasZeros)
    {
        await WriteAsync([Put("a", null, serviceId: "1"), Put("b", null, serviceId: "1")], [Put("a", null, serviceId: "2")]);
        int complete = (int)new FileInfo(FilePath).Length;
        await WriteAsync([Put("a", null, serviceId: "3"), Put("b", null, serviceId: "3")]);
        byte[] file = await File.ReadAllBytesAsync(FilePath, Cancelled);
        for (int end = complete; end < file.Length - 2; end += 7)
        {
            await File.WriteAllBytesAsync(FilePath, [.. file[..end], .. new byte[hasZeros ? file.Length - end : 0]], Cancelled);

            await WriteAsync([Put("c", null, serviceId: "4")]);

            Assert.Equal(["2", "1", "4"], (await LoadAsync()).Select(static task => task.Task.ServiceId));
        }
    }

    [Theory]
    [InlineData("this is not a database but a text that has overwritten the file, and it is long enough to be read as a header")]
    [InlineData("x")]
    public async Task Load_NotADatabase_ContinuesWithANewFile(string content)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(FilePath)!);
        await File.WriteAllTextAsync(FilePath, string.Concat(Enumerable.Repeat(content, 100)), Cancelled);
        await AssertReplacedAsync();
    }

    // A record's length, length complement, checksum and content.
    [Theory]
    [InlineData(3)]
    [InlineData(4)]
    [InlineData(8)]
    [InlineData(20)]
    public async Task Load_CorruptionBeforeTheLastWrite_ContinuesWithANewFile(int position)
    {
        await WriteAsync([Put("a", TaskState.Ready)]);
        long start = new FileInfo(FilePath).Length;
        await WriteAsync([Put("a", TaskState.Running)], [Put("b", null)]);
        byte[] file = await File.ReadAllBytesAsync(FilePath, Cancelled);
        file[start + position] ^= 0x40;
        await File.WriteAllBytesAsync(FilePath, file, Cancelled);

        await AssertReplacedAsync();
    }

    [Fact]
    [Needs(TestMachine.Linux)]
    public async Task Load_DiskCannotReadTheFile_ContinuesWithANewFile()
    {
        // Every read at the start of this file fails with an I/O error.
        Directory.CreateDirectory(Path.GetDirectoryName(FilePath)!);
        File.CreateSymbolicLink(FilePath, "/proc/self/mem");
        await AssertReplacedAsync();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Write_FileWasDeletedMeanwhile_KeepsAllTasksInANewFile(bool failsAtFirst)
    {
        await using (var store = new FileTaskStateStore(FilePath))
        {
            await store.WriteAsync([Put("a", null)], Cancelled);
            File.Delete(FilePath);
            if (failsAtFirst)
            {
                string obstacle = Directory.CreateDirectory(FilePath + ".new").FullName;
                await Assert.ThrowsAsync<SwarmException>(() => store.WriteAsync([Put("failed", null)], Cancelled));
                Directory.Delete(obstacle);
            }

            await store.WriteAsync([Put("b", null)], Cancelled);
        }

        Assert.Equal(["a", "b"], (await LoadAsync()).Select(static task => task.Task.Id));
    }

    [Fact]
    public async Task Write_OneOfManyTasks_AppendsOnlyThisTask()
    {
        await WriteAsync([.. Enumerable.Range(0, 10_000).Select(static i => Put($"t{i}", null, padding: 200))]);
        long before = new FileInfo(FilePath).Length;

        await WriteAsync([Put("t7", null, padding: 200)]);

        Assert.InRange(new FileInfo(FilePath).Length - before, 200, 1000);
    }

    [Fact]
    public async Task Load_FormatOfALaterVersion_SaysSo()
    {
        Directory.CreateDirectory(Path.GetDirectoryName(FilePath)!);
        await File.WriteAllTextAsync(FilePath, "SWTASKS\u0007", Cancelled);
        await using var old = new FileTaskStateStore(FilePath);
        SwarmException e = await Assert.ThrowsAsync<SwarmException>(() => old.LoadAsync(Cancelled));
        Assert.Contains("format 7", e.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Load_OpenElsewhere_SaysSo()
    {
        await using var store = new FileTaskStateStore(FilePath);
        await store.LoadAsync(Cancelled);
        await store.WriteAsync([Put("a", null)], Cancelled);
        await using var second = new FileTaskStateStore(FilePath);
        SwarmException e = await Assert.ThrowsAsync<SwarmException>(() => second.LoadAsync(Cancelled));
        Assert.Contains("in use by another process", e.Message, StringComparison.Ordinal);
        await store.WriteAsync([Put("b", null)], Cancelled);
    }

    [Fact]
    public async Task Load_DirectoryThatCannotBe_SaysSo()
    {
        await File.WriteAllTextAsync(Path.Combine(_directory, "worker"), "a file", Cancelled);
        await using var store = new FileTaskStateStore(FilePath);
        SwarmException e = await Assert.ThrowsAsync<SwarmException>(() => store.LoadAsync(Cancelled));
        Assert.Contains(FilePath, e.Message, StringComparison.Ordinal);
    }

    private async Task AssertReplacedAsync()
    {
        var log = new RecordedLog();
        await using (var store = new FileTaskStateStore(FilePath, logger: log))
        {
            Assert.Empty(await store.LoadAsync(Cancelled));
            await store.WriteAsync([Put("a", TaskState.Running)], Cancelled);
        }

        string warning = Assert.Single(log.Lines);
        Assert.Contains(FilePath + ".corrupt", warning, StringComparison.Ordinal);
        Assert.DoesNotContain('\n', warning);
        Assert.True(File.Exists(FilePath + ".corrupt"));
        await using var next = new FileTaskStateStore(FilePath);
        Assert.Single(await next.LoadAsync(Cancelled));
    }

    private async Task WriteAsync(params TaskStateWrite[][] batches)
    {
        await using var store = new FileTaskStateStore(FilePath);
        foreach (TaskStateWrite[] batch in batches)
        {
            await store.WriteAsync(batch, Cancelled);
        }
    }

    private async Task<IReadOnlyList<StoredTask>> LoadAsync()
    {
        await using var store = new FileTaskStateStore(FilePath);
        return await store.LoadAsync(Cancelled);
    }

    private string CopyFile(string name)
    {
        string target = Path.Combine(_directory, name);
        File.Copy(FilePath, target);
        return target;
    }

    private static TaskStateWrite Put(string id, TaskState? state, bool assigned = true, int padding = 0, string serviceId = "s")
    {
        ClusterTask task = Samples.Task(id, serviceId: serviceId);
        task.LogDriver = new Driver { Name = new string('x', padding) };
        return new TaskStateWrite(id, new StoredTask(task, state is null ? null : new ClusterTaskStatus { State = state.Value }, assigned));
    }
}
