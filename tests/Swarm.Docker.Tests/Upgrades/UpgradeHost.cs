// SPDX-License-Identifier: Apache-2.0
using Swarm.EndToEnd.Testing;
using Swarm.Tests.Engines;

namespace Swarm.Docker.Tests.Upgrades;

/// <summary>A <c>Swarm.Upgrade.Host</c> process, which can be replaced by another build on the same state.</summary>
internal sealed class UpgradeHost(string name, TemporaryDirectory home, PrivateEngine? engine, params string[] settings) : IAsyncDisposable
{
    public const string Project = "Swarm.Upgrade.Host";

    private readonly HttpClient _http = new() { BaseAddress = new Uri($"http://127.0.0.1:{TestPorts.Take()}"), Timeout = TestLimits.Hang };
    private NodeProcess? _process;

    public static TheoryData<string> Commits => [.. Baselines.Commits];

    public static string Current => Tool.Path(Project);

    /// <summary>Gets the folder for backups, client files and the journal of completed work.</summary>
    public string Files { get; init; } = home.At("files");

    public NodeProcess Start(string program, params string[] more)
    {
        Directory.CreateDirectory(Files);
        return NodeProcess.StartProgram(
            program,
            new Dictionary<string, string> { ["DOCKER_HOST"] = engine?.Endpoint.OriginalString ?? "", ["HOME"] = home.Root },
            [
                $"--urls={_http.BaseAddress}",
                $"--Files={Files}",
                $"--Swarm:Hostname={name}",
                $"--Swarm:StateDirectory={home.At(name)}",
                $"--contentRoot={home.Root}",
                .. settings,
                .. more,
            ]
        );
    }

    public void Run(string program) => _process = Start(program);

    public Task WaitUntilReadyAsync() =>
        Eventually.TrueAsync(
            $"{name} is ready",
            async () => await PackedPackages.GetAsync(_http, $"{_http.BaseAddress}health/ready") == "ready\n",
            () => Task.FromResult(_process!.Output)
        );

    public async Task StopAsync(bool crashes = false)
    {
        if (_process is not null)
        {
            await (crashes ? _process.KillAsync() : Task.CompletedTask);
            await _process.DisposeAsync();
            _process = null;
        }
    }

    public async Task<string> CallAsync(string path)
    {
        using HttpResponseMessage response = await _http.PostAsync(new Uri(path, UriKind.Relative), null);
        string body = await response.Content.ReadAsStringAsync();
        return response.IsSuccessStatusCode ? body : throw new HttpRequestException($"{path} failed on {name}: {body}\n{_process?.Output}");
    }

    public Task<string> UseWorkspaceAsync(string id, string script, bool suspend = false) =>
        CallAsync($"workspace/{id}?suspend={suspend}&script={Uri.EscapeDataString(script)}");

    public Task WaitForWorkAsync(params string[] entries)
    {
        return Eventually.TrueAsync(
            "the work is done",
            () => Task.FromResult(!FindMissing().Any()),
            () => Task.FromResult($"Missing: {string.Join(", ", FindMissing())}\n{_process?.Output}")
        );

        IEnumerable<string> FindMissing() => entries.Where(entry => !File.Exists(Path.Combine(Files, $"did {entry}")));
    }

    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        _http.Dispose();
    }
}
