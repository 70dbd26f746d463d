// SPDX-License-Identifier: Apache-2.0
using System.IO.Pipelines;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Swarm.Api;
using Swarm.Client;
using Swarm.Core;
using Swarm.Samples.Swarmctl;
using Swarm.Testing;

namespace Swarm.Ctl.Tests;

/// <summary>Tests <c>run</c>, <c>cp</c>, <c>port-forward</c> and <c>sandbox</c> with fake containers.</summary>
public sealed class SandboxCommandTests : IAsyncLifetime
{
    private TestCluster _cluster = null!;

    public async ValueTask InitializeAsync() =>
        _cluster = await TestCluster.StartAsync(new TestClusterOptions { Workers = 0, ConfigureNode = n => n.UseFakeImage("app", Run) });

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Fact]
    public async Task Run_PassesArgumentsInputAndFiles()
    {
        using var local = new TemporaryDirectory();
        await File.WriteAllTextAsync(local.At("in"), "data");
        string[] files = ["--file", local.At("in") + ":/data", "--collect", "/data", "-o", local.At("out")];

        CtlResult result = await CtlAsync(["run", "--rm", "-i", "-e", "A=1,2", .. files, "app", "echo", "--help", "{{.Node.ID}}"]);

        Assert.Equal(new CtlResult(3, "echo --help {{.Node.ID}}|input", "1,2"), result);
        Assert.Equal("data", await File.ReadAllTextAsync(local.At("out/data")));
    }

    [Fact]
    public async Task Ls_WithoutAManager_ExplainsTheError()
    {
        using var error = new StringWriter();
        var cli = new Cli(TextWriter.Null, error, TimeProvider.System, _ => new SwarmClient("/missing.sock"), live: false);

        Assert.Equal(App.Failure, await App.RunAsync(cli, ["sandbox", "ls"]));
        Assert.DoesNotContain("Exception", error.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task VolumeRm_RemovesASandboxVolume_OnceItIsUnused()
    {
        Sandbox box = await _cluster.Client.Sandboxes.GetOrCreateAsync(
            "ana",
            Sandbox.Image("app").Container(c => c.Volume("home", "/home"))
        );

        Assert.Matches(@"(?m)^- +home +local +- +- +\S+ .* none$", (await CtlAsync("volume", "ls")).Succeeded().Output);
        (await CtlAsync("volume", "rm", "home")).FailedWith("sandbox 'ana'");
        await box.RemoveAsync();

        Assert.Equal("home\n", (await CtlAsync("volume", "rm", "home")).Succeeded().Output);
        Assert.False(await _cluster.Client.Volumes.RemoveLocalAsync("home"));
    }

    [Fact]
    public async Task Run_WithAnId_AppliesItsLimitsAndStartsOnce()
    {
        string[] words = "run --id once -m 64m --cpus 0.5 --pids-limit 9 app echo".Split(' ');

        Assert.Equal(new CtlResult(3, "echo|", ""), await CtlAsync(words));
        Assert.Equal(new CtlResult(3, "echo|", ""), await CtlAsync(words));

        TaskSpec spec = Assert.Single(await _cluster.Client.Tasks.ListAsync()).Spec;
        Assert.Equal(64 << 20, spec.Resources.Limits.MemoryBytes);
        Assert.Equal(500_000_000, spec.Resources.Limits.NanoCpus);
        Assert.Equal(9, spec.Container.PidsLimit);
        Assert.Equal("once\n", (await CtlAsync("sandbox", "ls", "-aq")).Succeeded().Output);
    }

    [Theory]
    [InlineData("--timeout 1ms app", 124, "TimedOut")]
    [InlineData("app oom", 137, "OutOfMemory")]
    [InlineData("missing", 125, "FailedToStart")]
    [InlineData("--max-output 1 app echo", 3, "the output is incomplete")]
    [InlineData("--collect /missing app echo", 3, "skipped '/missing'")]
    [InlineData("--collect /missing app true", 125, "some files were not collected")]
    [InlineData("--allow-internet --process true", 125, "--allow-internet cannot be used with --process")]
    [InlineData("--allow-egress example.com app", 125, "example.com")]
    [InlineData("--allow-domain https://example.com app", 125, "https://example.com")]
    [InlineData("--allow-domain example.com --allow-internet app", 125, "AllowInternet cannot be combined")]
    public async Task Run_WithAProblem_ExplainsIt(string words, int exit, string error)
    {
        CtlResult result = await CtlAsync(["run", .. words.Split(' ')]);

        Assert.Contains(error, result.Error, StringComparison.Ordinal);
        Assert.Equal(exit, result.Exit);
    }

    [Fact]
    public async Task SuspendedSandbox_IsListed_AndResumedByACopy()
    {
        using var local = new TemporaryDirectory();
        Sandbox box = await _cluster.Client.Sandboxes.GetOrCreateAsync("box", Sandbox.Image("app").SuspendWhenIdle(TimeSpan.FromHours(1)));
        await box.Files.WriteAsync("/notes", "kept");

        (await CtlAsync("sandbox", "suspend", "box")).Succeeded();
        Assert.Contains("SUSPENDED", (await CtlAsync("sandbox", "ls")).Succeeded().Output, StringComparison.Ordinal);
        (await CtlAsync("cp", "box:/notes", local.At("notes"))).Succeeded();
        (await CtlAsync("sandbox", "suspend", "box")).Succeeded();
        (await CtlAsync("sandbox", "resume", "box")).Succeeded();

        await box.RefreshAsync();
        Assert.Equal((SandboxState.Running, 3), (box.State, box.Generation));
        Assert.Equal("kept", await File.ReadAllTextAsync(local.At("notes")));
    }

    [Fact]
    public async Task Copy_ToAnExistingDirectory_KeepsTheName()
    {
        using var local = new TemporaryDirectory();
        Directory.CreateDirectory(local.At("src"));
        await File.WriteAllTextAsync(local.At("src/a-b"), "data");
        Sandbox lab = await CreateAsync("user:1");

        (await CtlAsync("cp", local.At("src"), "user:1:/work")).Succeeded();
        (await CtlAsync("cp", local.At("src"), "user:1:/work")).Succeeded();
        (await CtlAsync("cp", $"{lab.TaskId}:/work", local.At("src"))).Succeeded();

        Assert.Equal("data", await File.ReadAllTextAsync(local.At("src/work/a-b")));
        Assert.Equal("data", await File.ReadAllTextAsync(local.At("src/work/src/a-b")));
        (await CtlAsync("cp", "./a:b", "c")).FailedWith("exactly one path");
        (await CtlAsync("cp", "nobody:/work", ".")).FailedWith("no sandbox, task or service");
    }

    [Fact]
    public async Task Copy_FromAMissingSandbox_DoesNotMatchTheStartOfAnotherTaskId()
    {
        using var local = new TemporaryDirectory();
        Sandbox alice = await CreateAsync("alice");
        await alice.Files.WriteAsync("/notes", "private");

        (await CtlAsync("cp", $"{alice.TaskId[..4]}:/notes", local.At("copy"))).FailedWith("no sandbox, task or service");

        Assert.False(File.Exists(local.At("copy")));
    }

    [Fact]
    public async Task Copy_AboveTheMaximumSize_Fails()
    {
        using var local = new TemporaryDirectory();
        await (await CreateAsync("alice")).Files.WriteAsync("/big", new string('x', 10_000));

        (await CtlAsync("cp", "--max-size", "8k", "alice:/big", local.At("copy"))).FailedWith("8192");

        Assert.False(File.Exists(local.At("copy")));
    }

    [Fact]
    [Needs(TestMachine.Linux)]
    public async Task Copy_ToALink_IsRejected()
    {
        using var local = new TemporaryDirectory();
        Directory.CreateDirectory(local.At("src"));
        Directory.CreateDirectory(local.At("private"));
        Directory.CreateSymbolicLink(local.At("work"), local.At("private"));
        await File.WriteAllTextAsync(local.At("src/file"), "data");
        await CreateAsync("alice");
        (await CtlAsync("cp", local.At("src"), "alice:/work")).Succeeded();

        (await CtlAsync("cp", "alice:/work", local.Root)).FailedWith("symbolic link");

        Assert.Empty(Directory.GetFileSystemEntries(local.At("private")));
    }

    [Fact]
    public async Task ListAndRemove_MatchLabelsAndExactIds()
    {
        await CreateAsync("alice");
        await CreateAsync("bob");

        Assert.Equal("bob\n", (await CtlAsync("sandbox", "ls", "-q", "-f", "label=owner=bob")).Succeeded().Output);
        (await CtlAsync("sandbox", "rm", "alic")).FailedWith("not found");
        (await CtlAsync("sandbox", "rm", "bob")).Succeeded();
        Assert.Matches(@"-\nalice +sandbox .*RUNNING.*\n$", (await CtlAsync("sandbox", "ls")).Succeeded().Output);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task PortForward_SurvivesAReset_RelaysHalfClose_AndExitsWithItsTarget(bool usesTaskId)
    {
        Sandbox lab = await CreateAsync("alice");
        var pipe = new Pipe();
        using var limit = new CancellationTokenSource(TestLimits.Hang);
        using var printed = new StreamReader(pipe.Reader.AsStream());
        string[] words = ["port-forward", usesTaskId ? lab.TaskId : lab.Id, ":80"];
        Task<int> command = App.RunAsync(CreateCli(pipe.Writer.AsStream(), Stream.Null), words, limit.Token);
        var address = IPEndPoint.Parse((await printed.ReadLineAsync(limit.Token))!.Split(' ')[2]);
        Assert.Equal(IPAddress.Loopback, address.Address);

        using Socket reset = await ConnectAsync();
        reset.Close(timeout: 0);
        using Socket socket = await ConnectAsync();
        using var reader = new StreamReader(new NetworkStream(socket));
        await socket.SendAsync("ping"u8.ToArray(), limit.Token);
        socket.Shutdown(SocketShutdown.Send);
        Assert.Equal("ping", await reader.ReadToEndAsync(limit.Token));

        await lab.RemoveAsync();
        await Record.ExceptionAsync(async () => (await ConnectAsync()).Dispose()); // The reset can overtake the connect call.
        Assert.Equal(App.Failure, await command);

        async Task<Socket> ConnectAsync()
        {
            var client = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            await client.ConnectAsync(address, limit.Token);
            return client;
        }
    }

    private static Task<int> Run(FakeProcess process)
    {
        if (process.Command is [])
        {
            process.Listen(80, EchoAtEndAsync);
            return process.RunUntilKilledAsync();
        }

        if (process.Command is ["true"])
        {
            return Task.FromResult(0);
        }

        process.Write($"{string.Join(' ', process.Command)}|{process.InputText}");
        process.WriteError(process.Environment.GetValueOrDefault("A", ""));
        return Task.FromResult(process.Command is ["oom"] ? process.RunOutOfMemory() : 3);
    }

    private static async Task EchoAtEndAsync(TaskConnection connection)
    {
        using var received = new MemoryStream();
        await connection.CopyToAsync(received);
        await connection.WriteAsync(received.ToArray());
    }

    private static TextWriter Writer(Stream to) => TextWriter.Synchronized(new StreamWriter(to) { AutoFlush = true, NewLine = "\n" });

    private Task<Sandbox> CreateAsync(string id) =>
        _cluster.Client.Sandboxes.GetOrCreateAsync(id, Sandbox.Image("app").Label("owner", id)).WaitAsync(TestLimits.Hang);

    private Cli CreateCli(Stream output, Stream error) =>
        new(Writer(output), Writer(error), TimeProvider.System, _ => new SwarmClient(_cluster.Client.Invoker), live: false)
        {
            OpenStreams = () => new StandardStreams(new MemoryStream("input"u8.ToArray()), output, error, HasTerminal: false),
        };

    private async Task<CtlResult> CtlAsync(params string[] words)
    {
        using var output = new MemoryStream();
        using var error = new MemoryStream();
        int exit = await App.RunAsync(CreateCli(output, error), words).WaitAsync(TestLimits.Hang);
        return new CtlResult(exit, Encoding.UTF8.GetString(output.ToArray()), Encoding.UTF8.GetString(error.ToArray()));
    }
}
