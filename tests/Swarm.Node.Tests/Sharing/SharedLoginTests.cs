// SPDX-License-Identifier: Apache-2.0
using System.Security.Claims;
using System.Security.Cryptography;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.TestHost;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Swarm.Hosting.Tests.Sharing;

/// <summary>Tests cookie logins on nodes with real sockets and directories.</summary>
public sealed class SharedLoginTests : IDisposable
{
    private readonly TemporaryDirectory _temporary = new();
    private readonly string[] _peers = [.. Enumerable.Range(0, 3).Select(static _ => AddSwarmNodeTests.FreeAddress())];

    public void Dispose() => _temporary.Dispose();

    // dotnet/aspnetcore#3514, dotnet/aspnetcore#53989, aspnet/DataProtection#184
    [Fact]
    public async Task Hosts_StartTogetherWithOtherContentRoots_EachLoginWorksOnAll()
    {
        await using WebApplication one = Build(0);
        await using WebApplication two = Build(1);
        await using WebApplication three = Build(2);
        WebApplication[] apps = [one, two, three];
        await StartAsync(apps);

        foreach (WebApplication app in apps)
        {
            string cookie = await LogInAsync(app);
            await Assert.AllAsync(apps, async other => Assert.Equal("ann", await GetUserAsync(other, cookie)));
        }

        Assert.Single(one.Services.GetRequiredService<SharedKeyRing>().GetAllElements());
        await Task.WhenAll(apps.Select(static app => app.StopAsync()));
    }

    [Fact]
    public async Task Data_WasProtectedBeforeKeysWereShared_AllHostsReadIt_UnlessItsKeyWasRevoked()
    {
        string revoked;
        string earlier;
        await using (WebApplication before = CreateBuilder(0).Build())
        {
            revoked = GetProtector(before).Protect("revoked");
            before.Services.GetRequiredService<IKeyManager>().RevokeAllKeys(TimeProvider.System.GetUtcNow());
        }

        await using (WebApplication before = CreateBuilder(0).Build())
        {
            earlier = GetProtector(before).Protect("earlier");
        }

        await using WebApplication one = Build(0);
        await using WebApplication two = Build(1);
        await using WebApplication three = Build(2);
        await StartAsync(one, two, three);

        Assert.Equal("earlier", GetProtector(one).Unprotect(earlier));
        await Eventually.TrueAsync(() => Record.Exception(() => GetProtector(three).Unprotect(earlier)) is null);
        Assert.Throws<CryptographicException>(() => GetProtector(one).Unprotect(revoked));
        Assert.Throws<CryptographicException>(() => one.Services.GetDataProtector("other").Unprotect(earlier));

        // A payload begins with a header and the key ID. New data must not use the imported key.
        string later = GetProtector(one).Protect("later");
        Assert.NotEqual(earlier[..26], later[..26]);
        Assert.Equal("later", GetProtector(two).Unprotect(later));
        await Task.WhenAll(one.StopAsync(), two.StopAsync(), three.StopAsync());
    }

    [Fact]
    public async Task ApplicationName_IsSet_Stays()
    {
        await using WebApplication app = Build(0, static services => services.AddDataProtection().SetApplicationName("shop"));

        Assert.Equal("shop", app.Services.GetRequiredService<IOptions<DataProtectionOptions>>().Value.ApplicationDiscriminator);
    }

    private static async Task StartAsync(params WebApplication[] apps)
    {
        await Task.WhenAll(apps.Select(static app => app.StartAsync())).WaitAsync(TestLimits.Hang);
        await Task.WhenAll(apps.Select(static app => app.Services.GetRequiredService<SharedKeyRing>().Loaded)).WaitAsync(TestLimits.Hang);
    }

    private static async Task<string> LogInAsync(WebApplication app)
    {
        using HttpClient http = app.GetTestClient();
        using HttpResponseMessage response = await http.GetAsync(new Uri("/login", UriKind.Relative));
        return response.Headers.GetValues("Set-Cookie").Single().Split(';')[0];
    }

    private static async Task<string> GetUserAsync(WebApplication app, string cookie)
    {
        using HttpClient http = app.GetTestClient();
        http.DefaultRequestHeaders.Add("Cookie", cookie);
        return await http.GetStringAsync(new Uri("/user", UriKind.Relative));
    }

    private static IDataProtector GetProtector(WebApplication app) => app.Services.GetDataProtector("orders", "cards");

    private WebApplicationBuilder CreateBuilder(int number)
    {
        string root = Directory.CreateDirectory(_temporary.At($"root-{number}")).FullName;
        WebApplicationBuilder builder = WebApplication.CreateBuilder(new WebApplicationOptions { ContentRootPath = root });
        builder.Logging.ClearProviders();
        builder.WebHost.UseTestServer();
        builder.Services.AddDataProtection().PersistKeysToFileSystem(new DirectoryInfo(Path.Combine(root, "keys")));
        return builder;
    }

    private WebApplication Build(int number, Action<IServiceCollection>? configure = null)
    {
        WebApplicationBuilder builder = CreateBuilder(number);

        // This registers the Data Protection hosted service before the node's.
        builder.Services.AddAuthentication().AddCookie();
        configure?.Invoke(builder.Services);
        builder
            .Services.AddFixedIds()
            .AddSwarmNode(node =>
            {
                node.Hostname = $"host-{number}";
                node.StateDirectory = _temporary.At($"state-{number}");
                node.Addresses.Listen = _peers[number];
                node.Peers = _peers;
                node.Secret = PeersTests.Secret;
                node.Cluster.Managers = 1;
            })
            .AddSharedDataProtection();
        WebApplication app = builder.Build();
        app.MapGet("/login", static () =>
            Results.SignIn(new ClaimsPrincipal(new ClaimsIdentity([new Claim(ClaimTypes.Name, "ann")], "test")))
        );
        app.MapGet("/user", static (ClaimsPrincipal user) => user.Identity?.Name ?? "nobody");
        return app;
    }
}
