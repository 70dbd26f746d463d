// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Dashboard.Login;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Dashboard.Tests.Login;

public sealed class DashboardLinkServiceTests
{
    private readonly SwarmDashboardLinks _links = new(new Uri("https://swarm.example/"));

    [Theory]
    [InlineData(CallerRole.Manager, false)]
    [InlineData(CallerRole.Client, false)]
    [InlineData(CallerRole.Client, true)]
    [InlineData(CallerRole.ReadOnlyClient, true)]
    public async Task Create_Link_HasTheRequestedPermissions(CallerRole role, bool isReadOnly)
    {
        CreateDashboardLinkResponse response = await CreateAsync(role, isReadOnly);

        Assert.StartsWith("https://swarm.example/login#", response.Address, StringComparison.Ordinal);
        string clientId = role == CallerRole.Manager ? "" : "caller";
        Assert.Equal(new LinkPermissions(isReadOnly, clientId), _links.Redeem(new Uri(response.Address).Fragment[1..]));
    }

    [Fact]
    public async Task Create_LinkForChanges_IsNotForClientsThatMayOnlyRead()
    {
        SwarmException error = await Assert.ThrowsAsync<SwarmException>(() => CreateAsync(CallerRole.ReadOnlyClient, isReadOnly: false));

        Assert.Equal(SwarmErrorCode.PermissionDenied, error.Code);
    }

    [Fact]
    public void Link_TheClockIsSetBack_ExpiresAfterItsUsualTime()
    {
        var time = new WrongClock();
        var links = new SwarmDashboardLinks(new Uri("https://swarm.example/"), time);
        DashboardLink link = links.Create(new LinkPermissions(false, ""));

        time.Offset = TimeSpan.FromDays(-365);
        time.Advance(TimeSpan.FromHours(1));

        Assert.Null(links.Redeem(link.Address.Fragment[1..]));
    }

    private async Task<CreateDashboardLinkResponse> CreateAsync(CallerRole role, bool isReadOnly)
    {
        var call = new TestCallContext(TestContext.Current.CancellationToken);
        call.SetCaller(new CallerIdentity(role, "caller"));
        return await new DashboardLinkService(_links).Create(new CreateDashboardLinkRequest { ReadOnly = isReadOnly }, call);
    }

    private sealed class WrongClock : TimeProvider
    {
        private TimeSpan _elapsed;

        public TimeSpan Offset { get; set; }

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override long GetTimestamp() => _elapsed.Ticks;

        public override DateTimeOffset GetUtcNow() => DateTimeOffset.UnixEpoch.AddYears(50) + _elapsed + Offset;

        public void Advance(TimeSpan time) => _elapsed += time;
    }
}
