// SPDX-License-Identifier: Apache-2.0
using System.Formats.Tar;
using System.Text;
using Docker.DotNet.Models;
using Microsoft.Extensions.Time.Testing;
using Swarm.Core;
using Swarm.Runtime.Docker.Archives;
using Swarm.Runtime.Docker.Containers;
using Swarm.Runtime.Docker.Engine;
using Swarm.Runtime.Docker.Tests.Engine;

namespace Swarm.Runtime.Docker.Tests;

/// <summary>Tests the engine's archives of files that a container controls.</summary>
public sealed class HostileArchiveTests
{
    private const string FarFuture = "mtime=999999999999";
    private const string LineBreak = "path=data/a\nbé";

    private static readonly byte[] End = new byte[1024];

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public static TheoryData<byte[]> MalformedArchives =>
        [
            Header("a", '0', size: "9"),
            Header("a", '0', size: ""),
            Header("a", 'L'),
            Header("a", 'x', size: "77777777777"),
            WithAttribute("size=-1"),
            WithAttribute("size=9999999999999999999"),
            Records("path=a\n"),
            Records("0 path=a\n"),
            Records("-9 path=a\n"),
            Records("99 path=a\n"),
        ];

    [Theory]
    [MemberData(nameof(MalformedArchives))]
    public Task Listing_MalformedArchive_Throws(byte[] archive) =>
        Assert.ThrowsAsync<InvalidDataException>(() => ListAsync([.. archive, .. End]));

    [Theory]
    [InlineData(0)]
    [InlineData(100)]
    [InlineData(600)]
    [InlineData(1024)]
    public Task Listing_TruncatedArchive_Throws(int length)
    {
        byte[] archive = [.. Header("a", '0', size: "1"), .. new byte[512], .. End];
        return Assert.ThrowsAsync<EndOfStreamException>(() => ListAsync(archive[..length]));
    }

    [Fact]
    public async Task Listing_Attributes_ApplyOnlyToTheNextEntry()
    {
        byte[] archive = [.. Attribute(LineBreak), .. Header("a", '0'), .. Header("b/", '5'), .. End];

        Assert.Equal([("data/a\nbé", TarEntryType.RegularFile, 0), ("b", TarEntryType.Directory, 0)], await ListAsync(archive));
    }

    [Theory]
    [InlineData(FarFuture, true)]
    [InlineData(FarFuture, false)]
    [InlineData(LineBreak, true)]
    [InlineData(LineBreak, false)]
    public async Task AnonymousVolume_WithAnOddEntry_IsKeptIfItHasFiles(string attribute, bool isFile)
    {
        byte[] archive = [.. Header("data/", '5'), .. Attribute(attribute), .. Header("data/a", isFile ? '0' : '5'), .. End];
        await using var fake = new FakeEngine(call => SendAsync(call, archive));
        using var access = new EngineAccess(fake.Options(), TimeProvider.System);
        var container = new ContainerInspectResponse
        {
            ID = OneContainer.Id,
            State = new() { Status = "exited", StartedAt = "2026-01-01T00:00:00Z" },
            Mounts =
            [
                new()
                {
                    Name = new string('a', 64),
                    Destination = "/data",
                    RW = true,
                },
            ],
        };

        List<MountPoint> kept = await ContainerVolumes.FindAnonymousWithFilesAsync(container, access, Cancel);

        Assert.Equal(isFile ? 1 : 0, kept.Count);
    }

    [Theory]
    [InlineData(FarFuture)]
    [InlineData(LineBreak)]
    public async Task Download_WithAnOddEntry_FailsInsteadOfOmittingIt(string attribute)
    {
        byte[] archive = [.. Header("data/", '5'), .. Attribute(attribute), .. Header("data/a", '0'), .. End];
        await using var fake = new FakeEngine(call =>
            call.Path == "/containers/c1/archive"
                ? SendAsync(call, archive)
                : call.JsonAsync(call.Path == "/info" ? "{}" : OneContainer.Inspection(OneContainer.Running))
        );
        await using var executor = new DockerExecutor(fake.Options(), TimeProvider.System);
        await using ITaskController controller = OneContainer.ControllerOf(executor, OneContainer.Task());

        SwarmException error = await Assert.ThrowsAsync<SwarmException>(() =>
            ((ITaskFileSource)controller).ReadFilesAsync("/data", Cancel).CountAsync(Cancel).AsTask()
        );

        Assert.Equal(SwarmErrorCode.FailedPrecondition, error.Code);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task RestartCheck_MalformedExport_PreventsOnlyAStart(bool isFinal)
    {
        await using var fake = new FakeEngine(static call => SendAsync(call, [.. Header("a", 'L'), .. End]));
        using var access = new EngineAccess(fake.Options(), TimeProvider.System);

        string? problem = await new RestartCheck(access).FindProblemAsync("task1", Stopped(), isFinal, Cancel);

        Assert.Equal(isFinal, problem is not null);
    }

    [Fact]
    public async Task RestartCheck_ExportStalls_GivesUpEarly_AndThenPreventsTheStartAfterTwoMinutes()
    {
        using var stalled = new SemaphoreSlim(0);
        await using var fake = new FakeEngine(async call =>
        {
            await call.BeginAsync("application/x-tar");
            await call.ChunkAsync(Header("app/", '5'));
            stalled.Release();
            await call.HangAsync();
        });
        var time = new FakeTimeProvider();
        DockerExecutorOptions options = fake.Options();
        options.CallTimeout = TimeSpan.FromHours(1);
        using var access = new EngineAccess(options, time);
        var check = new RestartCheck(access);

        Task<string?> early = check.FindProblemAsync("task1", Stopped(), isFinal: false, Cancel);
        await stalled.WaitAsync(Cancel);
        time.Advance(TimeSpan.FromSeconds(2));
        Assert.Null(await early);

        // The check that gave up must not count as passed.
        Task<string?> final = check.FindProblemAsync("task1", Stopped(), isFinal: true, Cancel);
        await Task.WhenAny(final, stalled.WaitAsync(Cancel));
        time.Advance(TimeSpan.FromSeconds(119));
        Assert.False(final.IsCompleted);
        time.Advance(TimeSpan.FromSeconds(1));
        Assert.Contains("2 minutes", await final, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData('0', false)]
    [InlineData('6', true)]
    public async Task RestartCheck_WithoutAGroupFile_ReadsNoFurtherThanEtc(char passwd, bool isRefused)
    {
        byte[] archive = [.. Header("etc/", '5'), .. Header("etc/a/", '5'), .. Header("etc/passwd", passwd), .. Header("etc2/", '5')];
        await using var fake = new FakeEngine(call => SendAsync(call, [.. archive, .. Header("unreadable", 'L'), .. End]));
        using var access = new EngineAccess(fake.Options(), TimeProvider.System);

        string? problem = await new RestartCheck(access).FindProblemAsync("task1", Stopped(), isFinal: true, Cancel);

        Assert.Equal(isRefused ? "/etc/passwd" : null, problem?.Split(' ')[0]);
    }

    private static ContainerInspectResponse Stopped() =>
        new()
        {
            ID = OneContainer.Id,
            State = new() { Status = "exited", FinishedAt = "2026-01-01T00:00:01Z" },
        };

    private static Task<List<(string Name, TarEntryType Type, long Length)>> ListAsync(byte[] archive) =>
        TarListing.ReadAsync(new MemoryStream(archive), Cancel).ToListAsync(Cancel).AsTask();

    private static async Task SendAsync(FakeCall call, byte[] archive)
    {
        await call.RawAsync(
            "HTTP/1.1 200 OK\r\nX-Docker-Container-Path-Stat: e30=\r\nConnection: close\r\nTransfer-Encoding: chunked\r\n\r\n"
        );
        await call.ChunkAsync(archive);
        await call.EndAsync();
    }

    // TarWriter refuses to write most of these.
    private static byte[] Header(string name, char type, string size = "0")
    {
        byte[] header = new byte[512];
        Put(0, name);
        Put(100, "0000644");
        Put(124, size);
        Put(148, "        ");
        Put(156, $"{type}");
        Put(257, "ustar\000");
        Put(148, Convert.ToString(header.Sum(static b => b), 8).PadLeft(6, '0') + "\0");
        return header;

        void Put(int offset, string text) => Encoding.UTF8.GetBytes(text).CopyTo(header, offset);
    }

    private static byte[] WithAttribute(string attribute) => [.. Attribute(attribute), .. Header("a", '0')];

    // The record's length includes its own two digits, a space and a line break.
    private static byte[] Attribute(string attribute) => Records($"{Encoding.UTF8.GetByteCount(attribute) + 4} {attribute}\n");

    private static byte[] Records(string records)
    {
        byte[] block = new byte[512];
        int length = Encoding.UTF8.GetBytes(records, block);
        return [.. Header("PaxHeaders.0/a", 'x', Convert.ToString(length, 8)), .. block];
    }
}
