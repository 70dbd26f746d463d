// SPDX-License-Identifier: Apache-2.0
using System.Text.Json;
using Swarm.EndToEnd.Testing;
using Swarm.Tests.Engines;

namespace Swarm.Docker.Tests.Sandboxes;

/// <summary>Calls the Playground sample's MCP server with the official TypeScript client, against a real Docker Engine.</summary>
[Needs(TestMachine.SandboxPrograms, TestMachine.McpClient)]
public sealed class PlaygroundMcpTests : IAsyncDisposable
{
    private const string Created = "[This is a new workspace.]\n";

    // Prints each call's result, or the HTTP status if the client is rejected. Without calls, it prints each tool's parameters.
    private const string Client = """
        const { Client } = require('@modelcontextprotocol/sdk/client/index.js');
        const { StreamableHTTPClientTransport } = require('@modelcontextprotocol/sdk/client/streamableHttp.js');
        const [url, headers, calls] = JSON.parse(process.argv[1]);
        async function run() {
          const client = new Client({ name: 'test', version: '1' });
          await client.connect(new StreamableHTTPClientTransport(new URL(url), { requestInit: { headers } }));
          const { tools } = await client.listTools();
          const results = calls.length ? [] : tools.map(t => `${t.name}(${Object.keys(t.inputSchema.properties)})`).sort();
          for (const [name, args] of calls) results.push((await client.callTool({ name, arguments: args })).content[0].text);
          await client.close();
          return results;
        }
        run().catch(e => [`${e.code ?? e}`]).then(results => console.log(JSON.stringify(results)));
        """;

    private static readonly string AliceKey = new('a', 32);
    private static readonly string BobKey = new('b', 32);
    private static readonly object Alice = new { Authorization = $"Bearer {AliceKey}" };
    private static readonly object Bob = new { Authorization = $"Bearer {BobKey}" };
    private static readonly (string, object) Read = ("read_file", new { path = "notes" });
    private readonly TemporaryDirectory _folder = new();
    private readonly string _url = $"http://127.0.0.1:{TestPorts.Take()}";
    private readonly string _nodeAddress = $"127.0.0.1:{TestPorts.Take()}";
    private PrivateEngine? _engine;
    private NodeProcess? _app;

    [Fact]
    public async Task Server_AcceptsOnlyAConfiguredKey()
    {
        await StartAsync();
        Assert.Equal(["401"], await CallAsync(Alice, "1"));
        await StartAsync($"--Playground:ApiKeys:alice={AliceKey}");
        using var http = new HttpClient();
        using HttpResponseMessage guest = await http.PutAsync(new Uri($"{_url}/guest"), null);
        string cookie = guest.Headers.GetValues("Set-Cookie").Single().Split(';')[0];

        foreach (object headers in new[] { new { }, new { Authorization = "Bearer " }, Bob, new { Cookie = cookie } })
        {
            Assert.Equal(["401"], await CallAsync(headers, "1"));
        }

        using HttpResponseMessage removal = await http.DeleteAsync(new Uri($"{_url}/workspaces/1"));
        Assert.Equal(401, (int)removal.StatusCode);
        Assert.Equal(
            [
                "checkpoint()",
                "list_files(path)",
                "read_file(path)",
                "recover()",
                "run_command(command,timeoutSeconds)",
                "undo()",
                "write_file(path,text)",
            ],
            await CallAsync(Alice, "1")
        );
    }

    [Fact]
    public async Task Workspaces_AreSeparateAndBounded_AndSurviveAKill()
    {
        string[] keys = [$"--Playground:ApiKeys:alice={AliceKey}", $"--Playground:ApiKeys:bob={BobKey}"];
        await StartAsync(keys);

        string[] results = await CallAsync(
            Alice,
            "1",
            ("write_file", new { path = "notes", text = "mine\n" }),
            ("write_file", new { path = "long", text = new string('x', 50_000) }),
            Run("truncate -s 5G huge; mkdir many; cd many; seq 5000 | xargs touch; seq 1000000; seq 1000000 >&2"),
            ("read_file", new { path = "huge" }),
            ("list_files", new { path = "many" }),
            ("run_command", new { command = "sleep 999", timeoutSeconds = 1 }),
            Run("wget http://example.com"),
            Run("rm huge; sleep 999 &"),
            ("list_files", new { path = "." })
        );
        Assert.Equal([Created + "Saved.", "Saved."], results[..2]);
        Assert.InRange(results[2].Length, 32 * 1024, 33 * 1024);
        Assert.Contains($"{5L << 30}", results[3], StringComparison.Ordinal);
        Assert.Equal(100, results[4].Count('\n'));
        Assert.StartsWith("TimedOut", results[5], StringComparison.Ordinal);
        Assert.Contains("example.com:80: NotAllowed", results[6], StringComparison.Ordinal);
        Assert.Equal("Exited with code 0\n", results[7]);
        Assert.Contains("long (File, 50000 bytes)", results[8], StringComparison.Ordinal);
        Assert.StartsWith("OutOfMemory", (await CallAsync(Alice, "1", Run("tail /dev/zero")))[0], StringComparison.Ordinal);
        Assert.EndsWith("mine\n", (await CallAsync(Alice, "1", Run("kill -9 -1; kill -9 1"), Read))[1], StringComparison.Ordinal);
        Assert.StartsWith(Created + "Error:", (await CallAsync(Alice, "2", Read))[0], StringComparison.Ordinal);
        Assert.StartsWith(Created + "Error:", (await CallAsync(Bob, "1", Read))[0], StringComparison.Ordinal);

        await StartAsync(keys);
        Assert.Equal(["mine\n"], await CallAsync(Alice, "1", Read));

        using var http = new HttpClient { DefaultRequestHeaders = { Authorization = new("Bearer", BobKey) } };
        using HttpResponseMessage removal = await http.DeleteAsync(new Uri($"{_url}/workspaces/1"));
        Assert.Equal(204, (int)removal.StatusCode);
        Assert.Equal(["mine\n"], await CallAsync(Alice, "1", Read));

        string docker = $"'{Tool.Root}/artifacts/tools/docker/usr/bin/docker' --host '{_engine!.Endpoint.OriginalString}'";
        await _app!.KillAsync();
        (await Tool.RunProgramAsync("sh", null, "-c", $"{docker} ps --all --quiet | xargs {docker} rm --force")).Succeeded();
        await StartAsync(keys);
        results = await CallAsync(Alice, "1", Read, Read);
        Assert.Contains("lost", results[0], StringComparison.Ordinal);
        Assert.StartsWith(Created + "Error:", results[1], StringComparison.Ordinal);
    }

    public async ValueTask DisposeAsync()
    {
        await (_app?.DisposeAsync() ?? default);
        await (_engine?.DisposeAsync() ?? default);
        _folder.Dispose();
    }

    private static (string, object) Run(string command) => ("run_command", new { command });

    // Kills the previous instance, if there is one.
    private async Task StartAsync(params string[] arguments)
    {
        if (_app is not null)
        {
            await _app.KillAsync();
            await _app.DisposeAsync();
        }

        _engine ??= await PrivateEngine.StartAsync();
        var environment = new Dictionary<string, string>
        {
            ["DOCKER_HOST"] = _engine.Endpoint.OriginalString,
            ["LOCALAPPDATA"] = _folder.At("keys"), // Keeps the Data Protection keys out of the home directory.
            ["Playground__Image"] = PrivateEngine.Image,
            ["Swarm__Addresses__Listen"] = _nodeAddress,
            ["Swarm__StateDirectory"] = _folder.At("state"),
        };
        _app = NodeProcess.StartProgram(Tool.Path("Playground"), environment, [$"--urls={_url}", .. arguments]);
        await Eventually.TrueAsync(() => _app.Output.Contains("Application started", StringComparison.Ordinal), () => _app.Output);
    }

    private async Task<string[]> CallAsync(object headers, string conversation, params (string Tool, object Arguments)[] calls)
    {
        string tools = Path.Combine(Tool.Root, "artifacts", "tools");
        object[] input = [$"{_url}/mcp/{conversation}", headers, calls.Select(call => new[] { call.Tool, call.Arguments })];
        var environment = new Dictionary<string, string> { ["NODE_PATH"] = $"{tools}/mcp/node_modules" };
        string node = $"{tools}/programs/conda/bin/node";
        ToolResult result = await Tool.RunProgramAsync(node, environment, "--eval", Client, JsonSerializer.Serialize(input));
        return JsonSerializer.Deserialize<string[]>(result.Succeeded().Output)!;
    }
}
