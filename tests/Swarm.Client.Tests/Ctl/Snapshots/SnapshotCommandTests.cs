// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Swarm.Client;
using Swarm.Core;
using Swarm.Samples.Swarmctl;
using Swarm.Testing;

namespace Swarm.Ctl.Tests;

/// <summary>Tests the commands that copy the files of sandboxes and local volumes, with fake containers.</summary>
public sealed class SnapshotCommandTests : IAsyncLifetime
{
    private const string Note = "/work/note";
    private const string HomeNote = "/home/note";

    private readonly TemporaryDirectory _local = new();
    private TestCluster _cluster = null!;
    private Sandbox _box = null!;
    private byte[] _input = [];
    private byte[] _output = [];

    public async ValueTask InitializeAsync()
    {
        _cluster = await TestCluster.StartAsync(
            new TestClusterOptions
            {
                Workers = 1,
                ConfigureNode = static n =>
                    n.UseFakeImage("app", static p => p.RunUntilKilledAsync()).UseFakeImage("next", static p => p.RunUntilKilledAsync()),
            }
        );
        SandboxBuilder workspace = Sandbox
            .Image("app")
            .SuspendWhenIdle(TimeSpan.FromHours(1))
            .Container(static c => c.Volume("home", "/home"));
        _box = await _cluster.Client.Sandboxes.GetOrCreateAsync("ana", workspace);
        await _box.Files.WriteAsync(Note, "first");
        await _box.Files.WriteAsync(HomeNote, "first");
    }

    public async ValueTask DisposeAsync()
    {
        await _cluster.DisposeAsync();
        _local.Dispose();
    }

    [Fact]
    public async Task Sandbox_IsRestoredAndForked_ByNamePrefixOrExport()
    {
        string id = (await CtlAsync("sandbox snapshot ana --name good")).Succeeded().Output.Trim();
        await _box.Files.WriteAsync(Note, "second");

        Assert.Equal(App.Failure, (await CtlAsync("sandbox restore ana good")).Exit);
        Assert.Equal("second", await _box.Files.ReadTextAsync(Note));
        _input = "y\n"u8.ToArray();
        Assert.Equal("ana\n", (await CtlAsync("sandbox restore ana good")).Output);
        Assert.Equal("first", await _box.Files.ReadTextAsync(Note));
        Assert.Matches(
            $@"-\n{id} +good +sandbox ana .*\nundo-\w+ +\(undo\) +sandbox ana .*\n$",
            (await CtlAsync("snapshot ls")).Succeeded().Output
        );
        Assert.Matches("Name +: good", (await CtlAsync($"snapshot inspect {id[..10]}")).Succeeded().Output);
        Assert.Matches("Protection +: NONE\n.*in use", (await CtlAsync("sandbox inspect ana")).Succeeded().Output);
        Assert.Matches("RUNNING +NONE", (await CtlAsync("sandbox ls")).Succeeded().Output);
        (await CtlAsync("volume restore home good -f")).FailedWith("sandbox restore");

        (await CtlAsync("snapshot export good -")).Succeeded();
        _input = _output;
        string copy = (await CtlAsync("snapshot import -")).Succeeded().Output.Trim();
        (await CtlAsync("snapshot rm good")).FailedWith("matches 2 snapshots");
        (await CtlAsync($"snapshot rm {id}")).Succeeded();
        (await CtlAsync("sandbox fork good bob --label owner=bob")).Succeeded();

        Sandbox fork = (await _cluster.Client.Sandboxes.FindAsync("bob"))!;
        Assert.Equal(("first", "bob"), (await fork.Files.ReadTextAsync(Note), fork.Labels["owner"]));
        Assert.StartsWith(copy, (await CtlAsync("__complete -- snapshot rm " + copy[..10])).Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Volume_IsRestored_FromASnapshotOrAnExport()
    {
        string file = _local.At("home.tar");
        Assert.Equal(0, (await CtlAsync("volume snapshot home --name good")).Exit);
        await _box.Files.WriteAsync(HomeNote, "second");
        Assert.Equal(0, (await CtlAsync("volume export home", file)).Exit);

        (await CtlAsync("volume export home", file)).FailedWith("--force");
        (await CtlAsync("volume export missing --force", file)).FailedWith("missing");
        (await CtlAsync("volume import home -")).FailedWith("--force");
        Assert.Equal([file], Directory.GetFiles(Path.GetDirectoryName(file)!));
        Assert.True(OperatingSystem.IsWindows() || File.GetUnixFileMode(file) == (UnixFileMode.UserRead | UnixFileMode.UserWrite));

        Assert.Equal("home\n", (await CtlAsync("volume restore home good -f")).Output);
        Assert.Equal("first", await _box.Files.ReadTextAsync(HomeNote));
        Assert.Equal("home\n", (await CtlAsync("volume import home -f", file)).Output);
        Assert.Equal("second", await _box.Files.ReadTextAsync(HomeNote));
        Assert.Matches(@"(?m)^volume +home +node-\d +6 B ", (await CtlAsync("df")).Succeeded().Output);
    }

    [Theory]
    [InlineData("sandbox restore ana good -f", "first", "first")]
    [InlineData("sandbox restore ana good -f --without-volumes", "first", "second")]
    [InlineData("volume restore home homely -f", "second", "first")]
    [InlineData("sandbox change-image ana next -f", null, "second")]
    public async Task ReplacedFiles_ComeBack_WithTheCommandThatIsPrinted(string command, string? note, string homeNote)
    {
        (await CtlAsync("sandbox snapshot ana --name good")).Succeeded();
        Assert.Equal(0, (await CtlAsync("volume snapshot home --name homely")).Exit);
        await _box.Files.WriteAsync(Note, "second");
        await _box.Files.WriteAsync(HomeNote, "second");

        CtlResult replaced = await CtlAsync(command);

        Assert.Equal(0, replaced.Exit);
        Assert.Equal(note, await _box.Files.GetInfoAsync(Note) is null ? null : await _box.Files.ReadTextAsync(Note));
        Assert.Equal(homeNote, await _box.Files.ReadTextAsync(HomeNote));
        string advice = replaced.Error[(replaced.Error.LastIndexOf("run: swarmctl ", StringComparison.Ordinal) + 14)..].Trim();
        Assert.Equal(0, (await CtlAsync(advice.Replace("'", "", StringComparison.Ordinal), "-f")).Exit);
        Assert.Equal(("second", "second"), (await _box.Files.ReadTextAsync(Note), await _box.Files.ReadTextAsync(HomeNote)));
    }

    [Theory]
    [InlineData("sandbox", "ana")]
    [InlineData("volume", "home")]
    public async Task SecondRestore_AsksBeforeItDeletesTheUndoOfTheFirst(string kind, string name)
    {
        Assert.Equal(0, (await CtlAsync($"{kind} snapshot {name} --name good")).Exit);
        Assert.DoesNotContain("previous restore", (await CtlAsync($"{kind} restore {name} good")).Error, StringComparison.Ordinal);
        string undo = (await CtlAsync($"{kind} restore {name} good -f")).Error.Trim().Split(' ')[^1];

        MessageAssert.Mentions((await CtlAsync($"{kind} restore {name} good")).Error, "previous restore", undo);
        Assert.DoesNotContain("previous restore", (await CtlAsync($"{kind} restore {name} {undo}")).Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Restore_WithSkipUndo_KeepsNoCopy()
    {
        (await CtlAsync("sandbox snapshot ana --name good")).Succeeded();

        (await CtlAsync("sandbox restore ana good -f --skip-undo")).Succeeded();

        Assert.DoesNotContain("(undo)", (await CtlAsync("snapshot ls")).Succeeded().Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Volume_Moves_AloneOrWithADrain()
    {
        Assert.StartsWith("home is now on node-", (await CtlAsync("volume move home")).Output, StringComparison.Ordinal);
        Assert.Equal("first", await _box.Files.ReadTextAsync(HomeNote));
        string source = _box.NodeId;

        (await CtlAsync("node drain --move-data --detach", source)).FailedWith("--detach");
        CtlResult drain = await CtlAsync("node drain --move-data", source);

        MessageAssert.Mentions(drain.Output, "Estimated downtime", "5 B will move in total", "Volume home is now on", "is left behind");
        Assert.Equal(("first", "first"), (await _box.Files.ReadTextAsync(HomeNote), await _box.Files.ReadTextAsync(Note)));
        Assert.NotEqual(source, _box.NodeId);
    }

    [Theory]
    [InlineData(
        true,
        "\r\u001b[KCopying [======                  ] 1.0 KiB of 4.0 KiB\r\u001b[KCopying [============            ] 2.0 KiB of 4.0 KiB\r\u001b[K"
    )]
    [InlineData(false, "Copying 1.0 KiB of 4.0 KiB\n")]
    public static void Progress_IsABarOnlyInATerminal(bool isLive, string expected)
    {
        using var error = new StringWriter { NewLine = "\n" };
        using (var bar = new DataProgressBar(new Cli(TextWriter.Null, error, TimeProvider.System, static _ => null!, isLive)))
        {
            bar.Report(new DataProgress(DataStep.Copying, 1024, 4096));
            bar.Report(new DataProgress(DataStep.Copying, 2048, 4096));
        }

        Assert.Equal(expected, error.ToString());
    }

    private async Task<CtlResult> CtlAsync(string words, params string[] more)
    {
        using var binary = new MemoryStream();
        using var output = new StringWriter { NewLine = "\n" };
        using var error = new StringWriter { NewLine = "\n" };
        var cli = new Cli(output, error, TimeProvider.System, _ => new SwarmClient(_cluster.Client.Invoker), live: false)
        {
            OpenStreams = () => new StandardStreams(new MemoryStream(_input), binary, Stream.Null, HasTerminal: false),
        };
        int exit = await App.RunAsync(cli, [.. words.Split(' '), .. more]).WaitAsync(TestLimits.Hang);
        _output = binary.ToArray();
        return new CtlResult(exit, output.ToString(), error.ToString());
    }
}
