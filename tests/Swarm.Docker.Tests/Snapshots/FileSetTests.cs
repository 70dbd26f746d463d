// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Swarm.Runtime.Internal;

namespace Swarm.Docker.Tests.Snapshots;

/// <summary>Files come back from an archive as they were.</summary>
[Needs("getfattr", "setfacl", "setcap", "podman")]
public sealed class FileSetTests
{
    private const int Rounds = 3;

    private const string ChangeImage = """
        cd /srv
        rm -r gone replaced emptied/sub kept/gone kept/directory /data/old/a
        echo file >replaced
        mkdir kept/directory
        mv moved renamed
        mv kept/renamed /renamed
        echo more >>kept/edited
        chown 5:6 kept/chmod
        chmod 2750 kept/chmod
        ln kept/linked /link
        mkdir -p /tmp
        echo temporary >/tmp/file
        """;

    public static MatrixTheoryData<string, int> Cases =>
        new(["current", "installed", "podman", FileLab.GVisor], TestSeeds.Of(fast: 1, all: 4).Select(static seed => (int)seed));

    [Theory]
    [MemberData(nameof(Cases))]
    public async Task Workspace_WithRoundsOfChanges_ComesBackIdentical(string engine, int seed)
    {
        await using FileLab lab = await FileLab.StartAsync(engine);
        bool isGVisor = engine == FileLab.GVisor;

        // Outside volumes, gVisor caches each name of a file separately, so its programs don't see one file either.
        ChangingTree[] trees = [new(seed, "/work", !isGVisor, hasLinks: !isGVisor), new(seed + 1000, "/data/new", !isGVisor)];
        Place place = await lab.CreateWorkspaceAsync();
        await place.Controller!.StartAsync();
        await place.ShellAsync($"{ChangeImage}\n{trees[0].AddDeepDirectory()}");
        List<byte[]> chain = [];
        byte[]? index = null;
        for (int round = 0; round < Rounds; round++)
        {
            await place.ShellAsync(string.Concat(trees.Select(tree => tree.Change(round == 0 ? 190 : 57))));
            string[] expected = await FileListing.ReadAsync(place);
            var captured = await place.Files.CaptureAsync(index);
            chain = captured.Kind == CaptureKind.Full ? [captured.Archive] : [.. chain, captured.Archive];

            // The next round continues in the restored container.
            place = await lab.CreateWorkspaceAsync();
            index = await place.RestoreAsync(chain);
            await place.Controller!.StartAsync();

            Assert.Equal(round == 0 || isGVisor ? CaptureKind.Full : CaptureKind.Changes, captured.Kind);
            FileListing.AssertSame(expected, await FileListing.ReadAsync(place));
            Assert.Equal(isGVisor ? CaptureKind.Full : CaptureKind.Unchanged, (await place.Files.CaptureAsync(index)).Kind);
        }

        var full = await place.Files.CaptureAsync();
        Place copy = await lab.CreateWorkspaceAsync();
        await copy.RestoreAsync(full.Archive);

        FileListing.AssertSame(await FileListing.ReadAsync(place), await FileListing.ReadAsync(copy));

        // gVisor numbers the image's files anew in each container, so they can't be recognized.
        Assert.True(isGVisor || full.Archive.AsSpan().IndexOf("./bin/busybox"u8) < 0);
    }

    [Theory]
    [MemberData(nameof(Cases))]
    public async Task Volume_WithRoundsOfChanges_ComesBackIdentical(string engine, int seed)
    {
        await using FileLab lab = await FileLab.StartAsync(engine);
        var tree = new ChangingTree(seed, "./top");
        Place source = await lab.CreateVolumeAsync("source");
        Place target = await lab.CreateVolumeAsync("target");
        await source.ShellAsync($"chown 70:70 .; chmod 2750 .; {tree.AddDeepDirectory()}");
        await target.ShellAsync(new ChangingTree(seed + 1000, "./top").Change(40));
        List<(CaptureKind Kind, byte[] Archive, byte[] Index)> chain = [];
        for (int round = 0; round < Rounds; round++)
        {
            await source.ShellAsync(tree.Change(round == 0 ? 190 : 57));
            chain.Add(await source.Files.CaptureAsync(chain.LastOrDefault().Index));
            await target.RestoreAsync(chain.Select(static captured => captured.Archive));

            FileListing.AssertSame(await FileListing.ReadAsync(source), await FileListing.ReadAsync(target));
        }

        Assert.Equal([CaptureKind.Full, CaptureKind.Changes, CaptureKind.Changes], chain.Select(static captured => captured.Kind));
        Assert.Equal(CaptureKind.Unchanged, (await source.Files.CaptureAsync(chain[^1].Index)).Kind);
        Assert.Equal(CaptureKind.Full, (await source.Files.CaptureAsync("not an index"u8.ToArray())).Kind);
        string used = await source.ShellAsync(
            "/gnu/find . -printf '%i %b\\n' | sort -u | awk '{ n += $2 * 512 } END { printf \"%d\", n }'"
        );
        Assert.Equal(used, $"{await source.Files.MeasureFilesAsync(CancellationToken.None)}");
    }

    [Theory]
    [InlineData("current")]
    [InlineData("podman")]
    public async Task Volume_WithAttributesThatNeedAnAdministrator_KeepsThem(string engine)
    {
        await using FileLab lab = await FileLab.StartAsync(engine);
        Place source = await lab.CreateVolumeAsync("source", isAdministrator: true);
        Place target = await lab.CreateVolumeAsync("target", isAdministrator: true);
        await source.ShellAsync("mkdir share; touch share/file; /gnu/setfattr -n trusted.gfid -v 1 . share share/file");
        await source.ShellAsync("/gnu/setfattr -n security.NTACL -v 2 share/file; /gnu/setfacl -m u:70:r share/file");
        await target.ShellAsync("/gnu/setfattr -n trusted.outdated -v 3 .");

        await target.RestoreAsync((await source.Files.CaptureAsync()).Archive);

        const string list = "/gnu/getfattr --dump --match - . share share/file | sort";
        string restored = await target.ShellAsync(list);
        MessageAssert.Mentions(restored, "security.NTACL", "trusted.gfid");
        Assert.Equal(await source.ShellAsync(list), restored);
    }

    [Theory]
    [InlineData("current")]
    [InlineData("podman")]
    public async Task Volume_WithNoCopy_DoesNotGetTheImagesFiles(string engine)
    {
        await using FileLab lab = await FileLab.StartAsync(engine);
        Place place = await lab.CreateWorkspaceAsync(static c =>
        {
            c.Mounts.Add(Volume("empty", "/srv/kept", noCopy: true));
            c.Mounts.Add(Volume("filled", "/srv/gone", noCopy: false));
        });
        await place.Controller!.StartAsync();

        Assert.Equal("/srv/gone/sub\n/srv/kept/own\n", await place.ShellAsync("touch /srv/kept/own; ls -d /srv/gone/* /srv/kept/*"));

        static Api.Mount Volume(string name, string target, bool noCopy) =>
            new()
            {
                Type = Api.Mount.Types.Type.Volume,
                Source = name,
                Target = target,
                VolumeOptions = new() { Nocopy = noCopy },
            };
    }

    [Theory]
    [InlineData("current")]
    [InlineData("installed")]
    [InlineData("podman")]
    public async Task Workspace_ResumedWithoutAChange_IsUnchanged(string engine)
    {
        await using FileLab lab = await FileLab.StartAsync(engine);
        Place place = await lab.CreateWorkspaceAsync(static c => c.Dir = "/work");
        await place.Controller!.StartAsync();
        await place.ShellAsync("head -c 3000000 /dev/urandom >/work/large; echo 1 >/work/small");
        var first = await place.Files.CaptureAsync();

        place = await lab.ResumeAsync(place);
        var second = await place.Files.CaptureAsync(first.Index);
        await place.ShellAsync("echo 2 >/work/small");
        var third = await place.Files.CaptureAsync(second.Index);

        Assert.True(second.Kind == CaptureKind.Unchanged, Encoding.Latin1.GetString(second.Archive).Replace('\0', ' '));
        Assert.Equal(["./work/small"], TestArchive.ReadFiles(third.Archive));
        Assert.InRange(first.Archive.Length, 3_000_000, 3_100_000);
        Assert.InRange(await place.Files.MeasureFilesAsync(CancellationToken.None), 3_000_000, 3_200_000);
    }

    [Fact]
    public async Task Capture_OfARunningSandbox_StopsItsProgramsOnlyMeanwhile()
    {
        // The writer keeps "a" equal to "b" or one line ahead.
        const string program = """
            mkdir /w; cd /w; echo 0 >a; echo 0 >b; echo $$ >/writer
            sleep 1000 & kill -STOP $!; echo $! >/stopped
            i=0; while :; do i=$((i + 1)); echo $i >>a; echo $i >>b; done
            """;
        const string states = "cat /proc/$(cat /stopped)/stat /proc/$(cat /writer)/stat | cut -d' ' -f3 | tr -d '\\n' | tr SD RR";
        await using FileLab lab = await FileLab.StartAsync();
        Place place = await lab.CreateWorkspaceAsync(static c => c.Command.Add(["sh", "-c", program]));
        await place.Controller!.StartAsync();
        await place.ShellAsync("until [ -s /stopped ]; do sleep 0.01; done; head -c 100000000 /dev/zero >/large");

        await using var held = new HeldArchive();
        using var cancel = new CancellationTokenSource();
        Task blocked = place.Files.CaptureAsync(null, held, Stream.Null, cancel.Token);
        await held.Reached.Task;
        Assert.Equal("TT", await place.ShellAsync(states));
        await cancel.CancelAsync();
        held.Released.SetResult();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => blocked);
        await Eventually.TrueAsync("the writer continues", async () => await place.ShellAsync(states) == "TR");

        var captured = await place.Files.CaptureAsync();
        Assert.Equal("TR", await place.ShellAsync(states));
        Place copy = await lab.CreateWorkspaceAsync();
        await copy.RestoreAsync(captured.Archive);
        Assert.Matches("^[01]\n$", await copy.ShellAsync("echo $(($(tail -n 1 /w/a) - $(tail -n 1 /w/b)))"));
    }
}
