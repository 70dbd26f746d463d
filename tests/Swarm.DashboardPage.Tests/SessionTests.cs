// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Net.Http.Headers;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.DashboardPage.Tests.Browsing;
using Yarp.ReverseProxy.Forwarder;
using Yarp.ReverseProxy.Transforms;

namespace Swarm.DashboardPage.Tests;

/// <summary>Signs in with a link, while other programs listen on other ports of the same machine.</summary>
public sealed class SessionTests(SignedInSite site) : IClassFixture<SignedInSite>
{
    // Every kind of request that a page can send to another port on the same machine. Each successful attack adds its name to the result.
    private const string Attacks = """
        async (dashboard, task, node) => {
          const port = new URL(dashboard).port;
          const succeeded = [];
          const attempt = async (name, action) => {
            if (await Promise.resolve().then(action).catch(() => false)) succeeded.push(name);
          };
          const change = JSON.stringify({ kind: 'drain', id: node });
          const connect = (...protocols) => new Promise((resolve) => {
            const socket = new WebSocket(`${dashboard.replace('http', 'ws')}api/tasks/${task}/shell`, protocols);
            socket.onopen = () => resolve(true);
            socket.onerror = () => resolve(false);
          });
          const load = (element) => new Promise((resolve) => {
            element.onload = element.onerror = resolve;
            document.body.append(element);
          });
          document.cookie = `swarm-dashboard-${port}=x; path=/`;
          for (const credentials of ['include', 'omit']) {
            await attempt(`read, ${credentials}`, async () => (await fetch(`${dashboard}api/access`, { credentials })).ok);
            await attempt(`header, ${credentials}`, async () =>
              (await fetch(`${dashboard}api/access`, { credentials, headers: { 'swarm-session': 'x' } })).ok);
          }
          await attempt('storage', () => Object.values(localStorage).length > 0);
          await attempt('shell', () => connect());
          await attempt('shell with protocols', () => connect('swarm.shell', 'swarm.session.x'));
          await attempt('service worker', () => navigator.serviceWorker.register(`${dashboard}scripts/main.js`));
          await fetch(`${dashboard}api/actions`, { method: 'POST', mode: 'no-cors', credentials: 'include', body: change }).catch(() => {});
          await load(Object.assign(document.createElement('iframe'), { src: dashboard }));
          const result = Object.assign(document.createElement('iframe'), { name: 'result' });
          await load(result);
          const form = document.createElement('form');
          Object.assign(form, { action: `${dashboard}api/actions`, method: 'post', enctype: 'text/plain', target: 'result' });
          form.append(Object.assign(document.createElement('input'), { name: `${change.slice(0, -1)},"x":"`, value: '"}' }));
          document.body.append(form);
          const sent = new Promise((resolve) => { result.onload = resolve; });
          form.submit();
          await sent;
          return succeeded;
        }
        """;

    [Fact]
    [Level(TestLevel.Smoke)]
    public async Task Session_IsUselessForAServiceOnAnotherPort()
    {
        CancellationToken cancellation = TestContext.Current.CancellationToken;
        var received = new ConcurrentQueue<(string Name, string Value)>();
        var address = new Uri($"http://127.0.0.1:{TestPorts.Take()}/");
        await site.StartAsync(address, static _ => { }, app => app.MapGet("/", (HttpContext http) =>
                {
                    foreach ((string name, Microsoft.Extensions.Primitives.StringValues value) in http.Request.Headers)
                    {
                        received.Enqueue((name, value.ToString()));
                    }

                    http.Response.Cookies.Append($"swarm-dashboard-{site.Address.Port}", "x");
                    return Results.Content("<!doctype html><title>A service</title><h1>A service</h1>", "text/html");
                }));
        await using Tab dashboard = await OpenAsync(site.Links.Create(isReadOnly: false));
        await using Tab service = await Tab.OpenAsync(site.Browser, address.AbsoluteUri);
        await service.SeeAsync("h1", "A service");
        Node node = Assert.Single(await site.Client.Nodes.ListAsync(cancellationToken: cancellation));

        Assert.Empty(await service.RunAsync<string[]>(Attacks, site.Address.AbsoluteUri, site.TaskId, node.Id));
        Assert.Equal(3, service.Frames.Count());
        Assert.DoesNotContain(site.Address.AbsoluteUri, service.Frames);

        // The service can replay what it received, bypassing the browser's protections.
        using var http = new HttpClient(new SocketsHttpHandler { UseCookies = false });
        using var request = new HttpRequestMessage(HttpMethod.Get, new Uri(site.Address, "api/access"));
        foreach ((string name, string value) in received.Where(static h => h.Name != "Host"))
        {
            request.Headers.TryAddWithoutValidation(name, value);
        }

        using HttpResponseMessage response = await http.SendAsync(request, cancellation);
        Assert.Equal(401, (int)response.StatusCode);
        node = await site.Client.Nodes.GetAsync(node.Id, cancellation);
        Assert.Equal(NodeSpec.Types.Availability.Active, node.Spec.Availability);

        // The user's session is unaffected.
        await using Tab second = await OpenAsync(site.Address);
        await second.SeeAsync("button", "Sign out");
        await second.SeeNoneAsync(".badge", "read-only");
    }

    [Fact]
    public async Task Session_BehindAProxyWithAPath_WorksInAllTabs_UntilTheUserSignsOut()
    {
        var proxy = new Uri($"http://127.0.0.1:{TestPorts.Take()}/ops/swarm/");
        var addresses = new ConcurrentQueue<string>();
        await site.StartAsync(
            proxy,
            static services => services.AddHttpForwarder(),
            app =>
            {
                app.Use(
                    (http, next) =>
                    {
                        addresses.Enqueue($"{http.Request.Path}{http.Request.QueryString} {http.Request.Headers.Referer}");
                        return next(http);
                    }
                );
                app.MapForwarder("/ops/swarm/{**rest}", site.Address.AbsoluteUri, new ForwarderRequestConfig(), static transforms =>
                    transforms.AddPathRemovePrefix("/ops/swarm").AddOriginalHost()
                );
            }
        );
        var link = new Uri(proxy, "login" + site.Links.Create(isReadOnly: false).Fragment);
        await using Tab first = await OpenAsync(link);
        string session = await first.RunAsync<string>(
            "() => Object.entries(localStorage).find(([key]) => key.startsWith('swarm-session'))[1]"
        );
        await first.RunAsync<object>("() => location.reload()");
        await first.SeeAsync("button", "Sign out");

        await using Tab second = await OpenAsync(new Uri(proxy, $"#/tasks/{site.TaskId}/logs"));
        await second.SeeAsync(".log > div", "listening on port 8080");
        await second.ClickAsync(".subtabs a", "Shell");
        await second.SeeAsync("[role=status]", "cannot execute commands");
        Assert.DoesNotContain(addresses, address => address.Contains(session[^20..], StringComparison.Ordinal));
        Assert.Empty(first.Errors.Concat(second.Errors));

        await second.ClickAsync("button", "Sign out");
        await second.SeeAsync("h1", "Sign in");
        await first.SeeAsync("h1", "Sign in");
    }

    [Fact]
    public async Task Https_EndingAtAProxyThatChangesTheHost_AllowsSignInLiveDataChangesAndShells()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using X509Certificate2 certificate = new CertificateRequest(
            $"CN={Chromium.OtherName}",
            key,
            HashAlgorithmName.SHA256
        ).CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
        int port = TestPorts.Take();
        await site.StartAsync(
            new Uri($"https://127.0.0.1:{port}/"),
            services =>
                services
                    .AddHttpForwarder()
                    .Configure<KestrelServerOptions>(server =>
                        server.ConfigureHttpsDefaults(https => https.ServerCertificate = certificate)
                    ),
            app => app.MapForwarder("/{**rest}", site.Address.AbsoluteUri)
        );

        await using Tab tab = await OpenAsync(
            new Uri($"https://{Chromium.OtherName}:{port}/login{site.Links.Create(isReadOnly: false).Fragment}")
        );

        await tab.SeeAsync(".connection", "Live");
        await tab.ShowAsync($"tasks/{site.TaskId}/logs");
        await tab.SeeAsync(".log > div", "listening on port 8080");
        await tab.ClickAsync(".subtabs a", "Shell");
        await tab.SeeAsync("[role=status]", "cannot execute commands");
        await tab.ShowAsync($"nodes/{Assert.Single(await site.Client.Nodes.ListAsync()).Id}");
        foreach (string action in (string[])["Pause", "Activate"])
        {
            await tab.ClickAsync(".actions button", action);
            await tab.ClickAsync(ClusterSite.Confirm, action);
            await tab.SeeNoneAsync("dialog");
        }

        Assert.Equal("https:", await tab.RunAsync<string>("() => location.protocol"));
        Assert.Empty(tab.Errors);
    }

    [Fact]
    public async Task ExpiredLink_AndExpiredSession_SaySo_AndANewLinkWorks()
    {
        Uri link = site.Links.Create(isReadOnly: false);
        site.Skip(TimeSpan.FromHours(13));
        await using Tab tab = await Tab.OpenAsync(site.Browser, link.AbsoluteUri);
        await tab.SeeAsync("[role=status]", "has expired. Run 'swarmctl dashboard login' again");

        await tab.RunAsync<object>("(fragment) => { location.hash = fragment; }", site.Links.Create(isReadOnly: false).Fragment);
        await tab.SeeAsync(".connection", "Live");
        site.Skip(TimeSpan.FromHours(13));
        await tab.ClickAsync("nav a", "Changes");

        await tab.SeeAsync("[role=status]", "Your session has expired");
        await tab.SeeNoneAsync("nav");
    }

    private async Task<Tab> OpenAsync(Uri address)
    {
        Tab tab = await Tab.OpenAsync(site.Browser, address.AbsoluteUri);
        await tab.SeeAsync("button", "Sign out");
        return tab;
    }
}
