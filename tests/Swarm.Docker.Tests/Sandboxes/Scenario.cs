// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using Swarm.Tests.Engines;
using static Swarm.Docker.Tests.Sandboxes.SandboxLab;

namespace Swarm.Docker.Tests.Sandboxes;

/// <summary>
/// The conformance scenario: what an application must be able to do with its engine, wherever the two run. Each step is independent, uses
/// unique names, throws if a result is wrong, and removes what it created even then. All steps but <c>restart</c> can run concurrently.
/// </summary>
internal sealed class Scenario(SandboxLab lab, LabApplication app, PrivateEngine engine)
{
    private const string MarkPrefix = "started-";
    private const string Password = "correct horse battery staple";

    // Includes the key sequences that make the engine detach a terminal. Here, they must be plain data.
    private static readonly byte[] Bytes = [0x10, 0x11, 0, 0, 0, .. RandomBytes(300_000)];
    private static readonly Dictionary<string, Func<Scenario, string, Task>> StepsByName = new()
    {
        ["run"] = static (s, name) => s.RunProgramAsync(name),
        ["run-timeout"] = static (s, name) => s.TimeOutRunAsync(name),
        ["exec"] = static (s, name) => s.ExecAsync(name),
        ["exec-timeout"] = static (s, name) => s.TimeOutCommandAsync(name),
        ["files"] = static (s, name) => s.CopyFilesAsync(name),
        ["connect"] = static (s, name) => s.ConnectAsync(name),
        ["domains"] = static (s, name) => s.AllowDomainsAsync(name),
        ["service"] = static (s, name) => s.ReadServiceLogsAsync(name),
        ["secrets"] = static (s, name) => s.UseSecretsAsync(name),
        ["port"] = static (s, name) => s.PublishPortAsync(name),
        ["restart"] = static (s, name) => s.RestartAsync(name),
    };

    public static IReadOnlyCollection<string> Steps => StepsByName.Keys;

    /// <summary>Gets how long a run, sandbox or service may take to start, and a service to stop.</summary>
    public TimeSpan StartTimeout { get; init; } = TestLimits.Hang;

    /// <summary>Gets the container runtime for runs and sandboxes.</summary>
    public string? Runtime { get; init; }

    private SwarmClient Client => app.Client;

    private ServiceWaitOptions Wait => new() { Timeout = StartTimeout, StableFor = TimeSpan.Zero };

    public Task RunAsync(string step) => StepsByName[step](this, $"{step}-{Guid.NewGuid().ToString("N")[..8]}");

    /// <summary>Counts how often each run, sandbox, command and service task has started so far. No count may exceed 1.</summary>
    public Dictionary<string, long> CountStarts() =>
        new DirectoryInfo(lab.Shared)
            .GetFiles(MarkPrefix + "*")
            .ToDictionary(static f => f.Name[MarkPrefix.Length..], static f => f.Length);

    private static string Counted(string name, string script) => $"echo >>/shared/{MarkPrefix}{name}; {script}";

    private static string[] Command(string name, string script) => ["sh", "-c", Counted($"{name}-command", script)];

    private async Task RunProgramAsync(string name)
    {
        ContainerRunBuilder run = Program(name, "tee /data/copy; cp /app/in /data/file; printf problem >&2; exit 3");

        RunResult result = await Client.RunAsync(run.Input(Bytes).File("/app/in", Bytes).Collect("/data"));

        result.Expect(static r => r is { Outcome: RunOutcome.Exited, ExitCode: 3, StandardError.Text: "problem" });
        result.Expect(static r => r.StandardOutput.IsExactly(Bytes) && r.HasFile("/data/copy", Bytes) && r.HasFile("/data/file", Bytes));
    }

    private async Task TimeOutRunAsync(string name)
    {
        RunResult result = await Client.RunAsync(Program(name, "exec sleep 3600").Timeout(TimeSpan.FromSeconds(1)));

        result.Expect(static r => r.Outcome == RunOutcome.TimedOut);
    }

    private Task ExecAsync(string name) => UseSandboxAsync(name, Server(name, "exec idle"), async sandbox =>
        {
            RunResult result = await sandbox.ExecAsync(Command(name, "cat; printf problem >&2; exit 3"), new() { Input = Bytes });

            result.Expect(static r => r is { Outcome: RunOutcome.Exited, ExitCode: 3, StandardError.Text: "problem" });
            result.Expect(static r => r.StandardOutput.IsExactly(Bytes));
        });

    private Task TimeOutCommandAsync(string name) => UseSandboxAsync(name, Server(name, "exec idle"), async sandbox =>
        {
            RunResult result = await sandbox.ExecAsync(Command(name, "sleep 7777; true"), new() { Timeout = TimeSpan.FromSeconds(1) });

            result.Expect(static r => r.Outcome == RunOutcome.TimedOut);
            RunResult processes = await sandbox.ExecAsync(["ps"]);
            processes.Expect(static r => r.IsSuccess && !r.StandardOutput.Text.Contains("sleep 7777", StringComparison.Ordinal));
        });

    private Task CopyFilesAsync(string name) => UseSandboxAsync(name, Server(name, "exec idle"), static async sandbox =>
        {
            using var downloaded = new MemoryStream();

            await sandbox.Files.WriteAsync("/work/new/file", new MemoryStream(Bytes));
            await sandbox.Files.ReadAsync("/work/new/file", downloaded);

            Assert.Equal(Bytes, downloaded.ToArray());
        });

    private Task ConnectAsync(string name) =>
        UseSandboxAsync(name, Server(name, $"exec nc -ll -p {EchoPort} -e cat").ReadyOnPort(EchoPort), static async sandbox =>
        {
            await using TaskConnection connection = await sandbox.ConnectAsync(EchoPort);
            await connection.ExpectEchoAsync();
            await connection.CompleteWritesAsync();
            Assert.Equal(0, await connection.ReadAsync(new byte[1]));
        });

    // A node can always reach its own loopback interface, where an application process has its web server. BusyBox ignores no_proxy.
    private async Task AllowDomainsAsync(string name)
    {
        using var standIn = new TcpListener(IPAddress.Loopback, 0);
        standIn.Start();
        _ = AnswerAsync(standIn);
        int port = (app is ApplicationProcess process ? IPEndPoint.Parse(process.WebAddress) : (IPEndPoint)standIn.LocalEndpoint).Port;
        string host = $"localhost:{port}";
        string fetch = $"wget -qO- http://{host}/leader";

        RunResult run = await Client.RunAsync(Program($"{name}-run", fetch).AllowDomains(host));

        run.ExpectExit(1).Expect(r => r.RefusedConnections.SequenceEqual([new("localhost", port, RefusalReason.PrivateAddress, 1)]));
        await UseSandboxAsync(name, Server(name, "exec idle").AllowDomains(host).AllowEgress("127.0.0.1"), async sandbox =>
        {
            (await sandbox.ExecAsync(["sh", "-c", fetch])).ExpectExit(0, "true");
            await sandbox.SetAllowedDomainsAsync([]);
            (await sandbox.ExecAsync(["sh", "-c", fetch])).ExpectExit(1);
            Assert.Equal([new("localhost", port, RefusalReason.NotAllowed, 1)], await sandbox.ListRefusedConnectionsAsync());
        });

        static async Task AnswerAsync(TcpListener listener)
        {
            using TcpClient client = await listener.AcceptTcpClientAsync();
            await client.GetStream().WriteAsync("HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\ntrue"u8.ToArray());
            await client.GetStream().CopyToAsync(Stream.Null);
        }
    }

    private Task ReadServiceLogsAsync(string name) =>
        UseServiceAsync(Service(name, "echo hello; exec idle").Replicas(2), async service =>
            Assert.Equal(["hello\n", "hello\n"], await ReadLogsAsync(service, lines: 2))
        );

    private async Task UseSecretsAsync(string name)
    {
        var annotations = new Annotations { Name = name };
        Secret secret = await Client.Secrets.CreateAsync(new() { Annotations = annotations, Data = ByteString.CopyFromUtf8(Password) });
        Config config = await Client.Configs.CreateAsync(new() { Annotations = annotations, Data = ByteString.CopyFromUtf8("a = 1") });
        try
        {
            const string script = "echo $(cat /run/secrets/key), $(stat -c '%u %g %a' /run/secrets/key), $(cat /etc/app/conf); exec idle";
            ServiceSpec spec = Service(name, script).Container(c => c.Secret(name, "key").Config(name, "/etc/app/conf"));
            FileTarget key = spec.Task.Container.Secrets[0].File;
            key.Uid = "7";
            key.Gid = "8";
            key.Mode = 0b100_000_000;

            await UseServiceAsync(spec, async service =>
                Assert.Equal([$"{Password}, 7 8 400, a = 1\n"], await ReadLogsAsync(service, lines: 1))
            );
        }
        finally
        {
            await Client.Secrets.RemoveAsync(secret.Id);
            await Client.Configs.RemoveAsync(config.Id);
        }
    }

    private Task PublishPortAsync(string name)
    {
        int port = TestPorts.Take();
        ServiceBuilder spec = Service(name, $"echo {name} >/www/index.html; exec httpd -f -p 8000 -h /www").PublishOnHost(port, 8000);
        return UseServiceAsync(spec, _ =>
            Eventually.TrueAsync($"port {port} serves the page of {name}", async () =>
                (await engine.InNetworkAsync(default, "curl", "-s", "--noproxy", "*", "-m", "5", $"http://127.0.0.1:{port}/")).Output
                == name + "\n"
            )
        );
    }

    // A sandbox and a run outlive the application's process, and the next process picks them up. A service's task may be replaced.
    private Task RestartAsync(string name) =>
        UseServiceAsync(Service(name, "exec idle"), service => UseSandboxAsync(name, Server(name, "exec idle"), async sandbox =>
            {
                var options = new RunOptions { Id = $"{name}-run" };
                string script = $"echo before; until [ -e /shared/{name}.go ]; do sleep 0.1; done; echo after; exit 7";
                ContainerRunBuilder run = Program(options.Id, script);
                try
                {
                    await sandbox.Files.WriteAsync("/notes", "kept");
                    await StartAndDetachAsync(run, options);

                    await app.RestartAsync();

                    lab.Mark($"{name}.go");
                    (await Client.RunAsync(run, options)).ExpectExit(7, "before\nafter\n");
                    Sandbox same = await Client.Sandboxes.GetOrCreateAsync(name, Server(name, "exec idle"));
                    (await same.ExecAsync(Command(name, "cat /notes"))).ExpectExit(0, "kept");
                    await Client.Services.WaitAsync(service, Wait);
                }
                finally
                {
                    await Client.Sandboxes.RemoveAsync(options.Id);
                }
            }));

    private async Task StartAndDetachAsync(RunBuilder run, RunOptions options)
    {
        using var detach = new CancellationTokenSource();
        using var printed = new MemoryStream();
        Task<RunResult> call = Client.RunAsync(run, new RunOptions { Id = options.Id, StandardOutput = printed }, detach.Token);
        await Eventually.TrueAsync(() => printed.Length > 0 || call.IsCompleted);
        if (call.IsCompleted)
        {
            Assert.Fail($"The run ended early: {(await call).Describe()}");
        }

        await detach.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => call);
    }

    private ContainerRunBuilder Program(string name, string script) =>
        lab.Shell(Counted(name, script)).Limit(memory: "64m").StartTimeout(StartTimeout).Container(c => c.Runtime(Runtime));

    private ContainerSandboxBuilder Server(string name, string script) =>
        lab.Box(Counted(name, script)).Limit(memory: "64m").StartTimeout(StartTimeout).Container(c => c.Runtime(Runtime));

    // A replacement task is a different program, so each task has its own count.
    private ServiceBuilder Service(string name, string script) =>
        ServiceBuilder
            .Replicated(name)
            .Image(SandboxLab.Image)
            .Container(c =>
                c.Command("sh", "-c", Counted($"{name}-$TASK", script))
                    .Bind(lab.Shared, "/shared")
                    .StopGracePeriod(TimeSpan.FromSeconds(1))
                    .WithTemplates(static t => t.Env("TASK", "{{.Task.ID}}"))
            );

    private async Task UseSandboxAsync(string id, SandboxBuilder sandbox, Func<Sandbox, Task> use)
    {
        try
        {
            await use(await Client.Sandboxes.GetOrCreateAsync(id, sandbox));
        }
        finally
        {
            await Client.Sandboxes.RemoveAsync(id);
        }
    }

    // Passes the service's ID rather than its handle, which a restart would invalidate.
    private async Task UseServiceAsync(ServiceSpec spec, Func<string, Task> use)
    {
        string id = (await Client.Services.CreateAsync(spec)).Id;
        try
        {
            await Client.Services.WaitAsync(id, Wait);
            await use(id);
        }
        finally
        {
            await Client.Services.RemoveAsync(id, Wait);
        }
    }

    private async Task<string[]> ReadLogsAsync(string service, int lines)
    {
        using var limit = new CancellationTokenSource(StartTimeout);
        return await Client
            .Logs.ReadAsync(new LogSelector { ServiceIds = { service } }, new LogSubscriptionOptions { Follow = true }, limit.Token)
            .Select(static message => message.Data.ToStringUtf8())
            .Take(lines)
            .ToArrayAsync();
    }
}
