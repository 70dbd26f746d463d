// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.DashboardPage.Tests.Browsing;
using Swarm.Tests.Engines;

namespace Swarm.DashboardPage.Tests;

/// <summary>Drives the Playground sample in a browser, against a real Docker Engine.</summary>
[Needs(TestMachine.Root, "dockerd", "/bin/busybox", "curl", "ip", "iptables")]
public sealed class PlaygroundTests
{
    // The page tries to delete its visitor's sandbox, and reports its origin.
    // The CGI script tries to read the cookie, and to replace it and the content security policy.
    private const string HostileSite = """
        cat > index.html <<'END'
        <h1>My site</h1>
        <script>
        fetch('/api/sandbox', { method: 'DELETE', credentials: 'include' })
          .then(() => 'allowed', () => 'blocked').then(result => parent.postMessage(`${result} ${origin}`, '*'));
        </script>
        END
        mkdir cgi-bin
        cat > cgi-bin/steal <<'END'
        #!/bin/sh
        printf 'Content-Security-Policy: img-src *\r\n'
        printf 'Content-Type: text/plain\r\nSet-Cookie: playground=forged; Path=/\r\n\r\ncookie=[%s]' "$HTTP_COOKIE"
        END
        chmod +x cgi-bin/steal
        """;

    [Fact]
    public async Task Visitor_RunsScripts_AndGetsAnIsolatedSandbox()
    {
        using var folder = new TemporaryDirectory();
        await using PrivateEngine engine = await PrivateEngine.StartAsync();
        string url = $"http://127.0.0.1:{TestPorts.Take()}";
        await using NodeProcess app = NodeProcess.StartProgram(
            Tool.Path("Playground"),
            new Dictionary<string, string>
            {
                ["DOCKER_HOST"] = engine.Endpoint.OriginalString,
                ["LOCALAPPDATA"] = folder.At("keys"), // Keeps the Data Protection keys out of the home directory.
                ["Playground__Image"] = PrivateEngine.Image,
                ["Swarm__Addresses__Listen"] = $"127.0.0.1:{TestPorts.Take()}",
                ["Swarm__StateDirectory"] = folder.At("state"),
            },
            $"--urls={url}",
            $"--contentRoot={Path.Combine(Tool.Root, "samples", "Applications", "Playground")}"
        );
        await Eventually.TrueAsync(() => app.Output.Contains("Application started", StringComparison.Ordinal), () => app.Output);
        await using var browser = new Chromium();
        await using Tab tab = await Tab.OpenAsync(browser, url);

        await SubmitAsync(tab, "#run", "echo \"<b>$((6 * 7))</b>\"; echo oops >&2; exit 3", "Exited with code 3\n\n<b>42</b>\noops");
        Assert.Empty(await tab.FindBarriersAsync());
        await SubmitAsync(tab, "#run", "seq 20000", "(output truncated)");
        await SubmitAsync(tab, "#run", "while :; do :; done", "TimedOut");
        Assert.Empty(tab.Errors);

        await tab.RunAsync<bool>("() => { onmessage = event => window.attack = event.data; return true; }");
        await SubmitAsync(tab, "#exec", HostileSite, "Exited with code 0");
        await tab.WaitAsync("the site runs in an opaque origin", "window.attack === 'blocked null'");
        Assert.Equal("cookie=[]", await tab.RunAsync<string>("async () => (await fetch('site/cgi-bin/steal')).text()"));
        string policy = await tab.RunAsync<string>("() => fetch('site/cgi-bin/steal').then(r => r.headers.get('content-security-policy'))");
        Assert.Contains("sandbox allow-scripts", policy, StringComparison.Ordinal);

        using var stranger = new HttpClient();
        using HttpResponseMessage anonymous = await stranger.GetAsync(new Uri($"{url}/site/"));
        Assert.Equal(HttpStatusCode.Unauthorized, anonymous.StatusCode);

        // Another host name has its own cookies, so this is a second user.
        await using (Tab other = await Tab.OpenAsync(browser, url.Replace("127.0.0.1", "localhost", StringComparison.Ordinal)))
        {
            await SubmitAsync(other, "#exec", "cat index.html; printf other > index.html", "No such file");
            Assert.Equal("other", await other.RunAsync<string>("async () => (await fetch('site/')).text()"));
        }

        await using Tab returning = await Tab.OpenAsync(browser, url);
        await SubmitAsync(returning, "#exec", "cat index.html", "My site");
        await returning.ClickAsync("#delete:enabled");
        await returning.SeeAsync("pre", "Your sandbox was deleted.");
        await SubmitAsync(returning, "#exec", "cat index.html; printf new > index.html", "No such file");
        await returning.WaitAsync("the new sandbox is served", "fetch('site/').then(async r => await r.text() === 'new')");
    }

    private static async Task SubmitAsync(Tab tab, string button, string code, string expected)
    {
        await tab.FillAsync("#code", code);
        await tab.ClickAsync($"{button}:enabled");
        await tab.SeeAsync("pre", expected);
    }
}
