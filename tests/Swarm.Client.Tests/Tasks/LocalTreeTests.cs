// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Client.Tests;

/// <summary>What a hostile file tree can cost the application that downloads it.</summary>
public sealed class LocalTreeTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("swarm-").FullName;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private static IAsyncEnumerable<TaskFile> Links =>
        AsyncEnumerable.Range(0, 9000).Select(static i => new TaskFile($"{i}".PadLeft(3500, 'a')) { Kind = TaskFileKind.Other });

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    public async Task Download_LinksWithLongPaths_ListsSomeAndCountsTheRest()
    {
        IReadOnlyDictionary<string, string> skipped = await new LocalTree(_directory).SaveAllAsync("/out", Links, 1 << 30, Cancel);

        Assert.InRange(skipped.Keys.Sum(static path => path.Length), 1, 8_000_000);
        Assert.StartsWith($"{9000 - (skipped.Count - 1)} ", skipped["/out"], StringComparison.Ordinal);
    }

    [Fact]
    [Needs(TestMachine.Linux)]
    public async Task Download_CarriesLinksThatStayInside_AndListsTheOthers()
    {
        (string Path, string Target)[] inside = [("here", "."), ("a/up", "../b"), ("a/self", "../a"), ("a/dangling", "x/y")];
        (string Path, string Target)[] outside = [("abs", "/etc/passwd"), ("up", ".."), ("a/far", "../../x"), ("trick", "here/../x")];
        TaskFile[] items =
        [
            .. inside.Concat(outside).Select(static l => new TaskFile(l.Path) { Kind = TaskFileKind.Other, LinkTarget = l.Target }),
        ];

        await new LocalTree(_directory).SaveAllAsync("/out", items.ToAsyncEnumerable(), 1 << 30, Cancel);
        var skipped = await new LocalTree(_directory).SaveAllAsync("/out", items.ToAsyncEnumerable(), 1 << 30, Cancel);

        Assert.All(inside, link => Assert.Equal(link.Target, new FileInfo($"{_directory}/{link.Path}").LinkTarget));
        Assert.All(outside, link => Assert.Null(new FileInfo($"{_directory}/{link.Path}").LinkTarget));
        Assert.Equal(outside.Select(static link => $"/out/{link.Path}").Order(), skipped.Keys.Order());
        Assert.NotNull(await new LocalTree(_directory).SaveAsync(new TaskFile("here/through"), Cancel));
    }

    [Fact]
    public async Task Download_ItemsAreNotSaved_ThrowsAfterSavingTheRest()
    {
        Directory.CreateDirectory($"{_directory}/clash");
        TaskFile[] items = [new("private") { Kind = TaskFileKind.Other, IsUnreadable = true }, new("clash"), new("good")];

        IOException error = await Assert.ThrowsAsync<IOException>(() =>
            new LocalTree(_directory).SaveAllAsync("/out", items.ToAsyncEnumerable(), 1 << 30, Cancel)
        );

        MessageAssert.Mentions(error.Message, "2 ", "/out/private");
        Assert.True(File.Exists($"{_directory}/good"));
    }

    [Fact]
    public async Task Collect_LinksWithLongPaths_StopsEarly()
    {
        var collector = new FileCollector(new RunResultOptions());

        await collector.CollectAsync("/out", Links, Cancel);

        Assert.InRange(collector.Skipped.Keys.Sum(static path => path.Length), 1, 4_100_000);
        Assert.Contains("/out", collector.Skipped.Keys);
    }

    [Fact]
    public async Task Download_ItemsWhoseParentsAreNotListed_PayForThem()
    {
        IAsyncEnumerable<TaskFile> items = AsyncEnumerable
            .Range(0, 10)
            .Select(static i => new TaskFile($"{i}/a/b/c/d/e/f/g/h/i") { Kind = TaskFileKind.Directory });

        SwarmException error = await Assert.ThrowsAsync<SwarmException>(() =>
            new LocalTree(_directory).SaveAllAsync("/out", items, maxBytes: 20 * 4096, Cancel)
        );

        Assert.Equal(SwarmErrorCode.ResourceExhausted, error.Code);
        Assert.Equal(20, Directory.GetDirectories(_directory, "*", SearchOption.AllDirectories).Length);
    }
}
