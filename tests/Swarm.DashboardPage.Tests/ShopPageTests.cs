// SPDX-License-Identifier: Apache-2.0
using Swarm.DashboardPage.Tests.Browsing;

namespace Swarm.DashboardPage.Tests;

/// <summary>Opens the dashboard of the Shop sample, which runs as two processes.</summary>
[Level(TestLevel.Smoke)]
public sealed class ShopPageTests
{
    [Fact]
    [Level(TestLevel.Long)]
    public async Task JobOnOneHost_UpdatesThePageOfAnother()
    {
        using var folder = new TemporaryDirectory();
        using var http = new HttpClient();
        string[] nodes = [$"127.0.0.1:{TestPorts.Take()}", $"127.0.0.1:{TestPorts.Take()}"];
        string[] urls = [$"http://127.0.0.1:{TestPorts.Take()}", $"http://127.0.0.1:{TestPorts.Take()}"];
        await using NodeProcess first = Start(0);
        await using NodeProcess second = Start(1);
        await Eventually.TrueAsync("both run", () => Task.FromResult(HasStarted(first) && HasStarted(second)));
        await using var browser = new Chromium();
        await using Tab tab = await Tab.OpenAsync(browser, urls[0]);
        await tab.SeeAsync("h1", "Live");

        int order = 0;
        await Eventually.TrueAsync("the page shows a mail of the other host", async () =>
        {
            await Task.WhenAll(
                Enumerable.Range(0, 4).Select(async _ => (await http.PostAsync(new Uri($"{urls[0]}/orders/{++order}"), null)).Dispose())
            );
            return await tab.RunAsync<bool>("() => document.body.innerText.includes('host-1 sent the email for order')");
        });

        static bool HasStarted(NodeProcess host) => host.Output.Contains("Application started", StringComparison.Ordinal);

        NodeProcess Start(int host) =>
            NodeProcess.StartProgram(
                Tool.Path("Shop"),
                new Dictionary<string, string>
                {
                    ["Swarm__Peers"] = string.Join(',', nodes),
                    ["Swarm__Secret"] = "0123456789abcdefghijklmnopqrstuvwxyz",
                    ["Swarm__Hostname"] = $"host-{host}",
                    ["Swarm__Addresses__Listen"] = nodes[host],
                    ["Swarm__StateDirectory"] = folder.At($"{host}"),
                },
                "--urls",
                urls[host]
            );
    }
}
