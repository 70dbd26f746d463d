// SPDX-License-Identifier: Apache-2.0
using Swarm.DashboardPage.Tests.Browsing;
using Swarm.DashboardPage.Tests.Simulation;
using Swarm.Jobs;

namespace Swarm.DashboardPage.Tests;

/// <summary>Tests an application's dashboard with bad input, behind a proxy, and without a quorum.</summary>
public sealed class ApplicationFaultTests : IAsyncLifetime
{
    private const string Confirm = "dialog button[type=submit]";

    private readonly FaultyShop _shop = new();

    public ValueTask InitializeAsync() => _shop.InitializeAsync();

    public ValueTask DisposeAsync() => _shop.DisposeAsync();

    [Fact]
    [Level(TestLevel.Smoke)]
    public async Task MarkupAndControlCharacters_AreOnlyText()
    {
        const string Markup = "<img src=x onerror=alert(1)>/?#%";
        await _shop.Jobs.EnqueueAsync(
            new FaultyShop.SendMail(-1, $"</pre>{Markup}\u001b[2J\u202e\0{new string('x', 50_000)}"),
            new()
            {
                UniqueKey = Markup,
                Partition = Markup,
                Headers = new Dictionary<string, string> { [Markup] = Markup },
            }
        );
        await _shop.WaitAsync("sendmail", static queue => queue.Failed == 501);
        await using Tab tab = await _shop.OpenAsync(screen: Screens.Phone);

        await tab.SeeAsync("[aria-label='Failures'] a", Markup);
        await RequireOnlyTextAsync();
        await tab.ShowAsync("work/job%2Fsendmail/failed");
        await RequireOnlyTextAsync();
        await tab.ClickAsync("td a", Markup);
        await tab.SeeAsync("h1", Markup);
        await tab.SeeAsync("pre[aria-label=Arguments]", Markup);
        await RequireOnlyTextAsync();
        await tab.ClickAsync(".actions button", "Delete");
        await tab.ClickAsync(Confirm, "Delete");
        await tab.SeeAsync(".heading", "deleted");

        async Task RequireOnlyTextAsync()
        {
            Assert.Empty(tab.Errors);
            Assert.False(
                await tab.RunAsync<bool>(
                    @"() => Boolean(document.querySelector('main img')) || /[\0\x1b\u202e]/.test(document.body.textContent)"
                )
            );
            Assert.Equal(Screens.Phone.Width, await tab.RunAsync<int>("() => Math.max(innerWidth, document.documentElement.scrollWidth)"));
        }
    }

    [Fact]
    public async Task WithoutAQuorum_ThePageSaysWhatItCannotKnow_UntilTheHostsReturn()
    {
        await using Tab tab = await _shop.OpenAsync();
        await tab.SeeAsync(".heading", "318 jobs are waiting");

        _shop.Cluster.Isolate(_shop.Cluster.Nodes[0]);
        _shop.Cluster.Isolate(_shop.Cluster.Nodes[1]);

        await tab.SeeAsync("[aria-label='Failures']", "This data is unavailable");
        await tab.SeeAsync("[aria-label=Hosts]", "unknown");
        await tab.SeeNoneAsync("main", "jobs are waiting");
        await tab.SeeNoneAsync("main .good");
        await tab.SaveAsync(Path.Combine(Tool.Root, "artifacts", "dashboard", "laptop", "no-quorum.png"));
        _shop.Cluster.Heal();
        await tab.SeeAsync("[aria-label='Failures'] tr", "499");
    }

    [Fact]
    [Needs("nginx")]
    public async Task BehindNginx_WithItsDefaultsAndAPrefix_ThePageIsLive_AndRetriesAGroup()
    {
        using var folder = new TemporaryDirectory();
        int port = ProcessCluster.FreePort();
        await File.WriteAllTextAsync(
            folder.At("nginx.conf"),
            $$"""
            daemon off; master_process off; pid nginx.pid;
            events {}
            http {
              access_log off;
              {{string.Concat("client_body proxy fastcgi scgi uwsgi".Split(' ').Select(static kind => $"{kind}_temp_path {kind}; "))}}
              server {
                listen 127.0.0.1:{{port}};
                location /shop/ { proxy_pass {{_shop.Address}}/; }
              }
            }
            """
        );
        await using NodeProcess nginx = NodeProcess.StartProgram(
            TestMachine.FindProgram("nginx")!,
            [],
            "-p",
            folder.At(""),
            "-c",
            "nginx.conf"
        );
        await Eventually.TrueAsync(
            "nginx listens",
            () => Task.FromResult(File.Exists(folder.At("nginx.pid"))),
            () => Task.FromResult(nginx.Output)
        );
        await using Tab tab = await _shop.OpenAsync($"http://{Chromium.OtherName}:{port}/shop/swarm#/failures");

        await tab.SeeAsync(".connection", "Live");
        await tab.ClickAsync("[aria-label='Retry: jobs like mail-317']");
        await tab.ClickAsync(Confirm, "Retry");

        await Eventually.TrueAsync("the job has run again", async () =>
            await _shop.Cluster.Client.Jobs.GetAttemptsAsync("sendmail:mail-317") is { Count: 2 }
        );
        Assert.Equal("/shop/swarm/ false", await tab.RunAsync<string>("() => `${location.pathname} ${isSecureContext}`"));
        Assert.Empty(tab.Errors);
    }
}
