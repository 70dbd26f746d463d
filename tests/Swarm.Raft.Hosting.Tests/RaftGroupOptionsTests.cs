// SPDX-License-Identifier: Apache-2.0
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace Swarm.Raft.Hosting.Tests;

/// <summary>Tests group registration and the errors for invalid options.</summary>
public sealed class RaftGroupOptionsTests : IDisposable
{
    private readonly string _home = Directory.CreateTempSubdirectory("raft-options-").FullName;

    public void Dispose() => Directory.Delete(_home, recursive: true);

    [Fact]
    public async Task Group_WithOnlyANameAndADirectory_CountsAndContinuesAfterARestart()
    {
        for (long i = 1; i <= 2; i++)
        {
            await using var group = new RaftGroup("one", new RaftGroupOptions { Directory = _home }, new Counter());
            await group.StartAsync();
            Assert.Equal(i, BitConverter.ToInt64(await group.ProposeAsync(BitConverter.GetBytes(1L)).WaitAsync(TestLimits.Hang)));
            Assert.True(group.IsLeader);
            InvalidOperationException error = await Assert.ThrowsAsync<InvalidOperationException>(() =>
                group.AddMemberAsync(2, "127.0.0.1:1")
            );
            Assert.Contains("Members[1]", error.Message, StringComparison.Ordinal);
            await Assert.ThrowsAsync<ArgumentException>(() => group.ProposeAsync(ReadOnlyMemory<byte>.Empty));
            RaftException last = await Assert.ThrowsAsync<RaftException>(() => group.RemoveMemberAsync(1).WaitAsync(TestLimits.Hang));
            Assert.Equal(RaftErrorCode.InvalidChange, last.Code);
        }
    }

    [Theory]
    [InlineData("utf-8")]
    [InlineData("utf-16")]
    [InlineData(null)]
    public void Certificates_WithAByteOrderMarkOrInBinary_AreLoaded(string? encoding)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using X509Certificate2 certificate = new CertificateRequest("CN=member", key, HashAlgorithmName.SHA256).CreateSelfSigned(
            DateTimeOffset.UtcNow.AddDays(-1),
            DateTimeOffset.UtcNow.AddDays(1)
        );
        var tls = new RaftTlsOptions { CertificatePath = Path.Combine(_home, "member"), CaCertificatePath = Path.Combine(_home, "ca") };
        if (encoding is null)
        {
            File.WriteAllBytes(tls.CertificatePath, certificate.Export(X509ContentType.Pkcs12));
            File.WriteAllBytes(tls.CaCertificatePath, certificate.RawData);
        }
        else
        {
            string pem = $"{certificate.ExportCertificatePem()}\n{key.ExportPkcs8PrivateKeyPem()}\n".ReplaceLineEndings("\r\n");
            File.WriteAllText(tls.CertificatePath, pem, Encoding.GetEncoding(encoding));
            File.WriteAllText(tls.CaCertificatePath, pem, Encoding.GetEncoding(encoding));
        }

        List<string> errors = [];
        tls.LoadFiles(errors);

        Assert.Empty(errors);
        Assert.Equal(certificate.Thumbprint, tls.EffectiveCertificate!.Thumbprint);
        Assert.Equal(certificate.Thumbprint, tls.EffectiveCaCertificate!.Thumbprint);
    }

    [Fact]
    public async Task OnlyMember_InAContainerWithoutAVolume_StartsOnlyIfItIsEphemeral()
    {
        var options = new RaftGroupOptions { Directory = _home, Environment = new ContainerWithoutVolume() };
        await using var group = new RaftGroup("one", options, new Counter());

        IOException error = await Assert.ThrowsAsync<IOException>(() => group.StartAsync());

        MessageAssert.Mentions(error.Message, "Mount a volume", "IsEphemeral");
        options.IsEphemeral = true;
        await group.StartAsync();
        await group.ProposeAsync(BitConverter.GetBytes(1L)).WaitAsync(TestLimits.Hang);
    }

    [Fact]
    public async Task Directory_BelongsToAnotherEnvironment_IsRefused()
    {
        await RunAsync("Production");

        MessageAssert.Mentions((await Assert.ThrowsAsync<IOException>(() => RunAsync("Staging"))).Message, "(Production)");

        await RunAsync("Production");
        Assert.True(File.Exists(Path.Combine(_home, ".gitignore")));

        async Task RunAsync(string environment)
        {
            HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { EnvironmentName = environment });
            builder.Services.AddRaftGroup("one", options => options.Directory = _home).AddStateMachine<Counter>();
            using IHost host = builder.Build();
            await host.StartAsync();
            await host.StopAsync();
        }
    }

    [Theory]
    [InlineData("192.0.2.1:7001", null, false)]
    [InlineData("member-1:7001", null, false)]
    [InlineData("127.0.0.1:7001", "0.0.0.0:7001", false)]
    [InlineData("127.0.0.1:7001", "[::]:7001", false)]
    [InlineData("127.0.0.1:7001", null, true)]
    [InlineData("[::1]:7001", null, true)]
    [InlineData("localhost:7001", null, true)]
    public void Options_WithoutTls_NeedLoopbackOrAnOptOut(string address, string? listen, bool isAllowed)
    {
        var options = new RaftGroupOptions
        {
            Directory = _home,
            Members = new() { [1] = address },
            Listen = listen,
        };
        Assert.Equal(isAllowed ? 0 : 1, options.FindErrors().Count);

        options.Tls.AllowUnauthenticated = true;
        Assert.Empty(options.FindErrors());
    }

    [Fact]
    public async Task Member_WithoutTls_SaysSo()
    {
        await using var hosts = new CounterHosts { Level = Microsoft.Extensions.Logging.LogLevel.Information };
        await hosts.StartAsync(1, 1);

        await Eventually.TrueAsync(() => hosts.Problems.Any(static p => p.Contains("RaftGroupOptions.Tls", StringComparison.Ordinal)));
    }

    [Fact]
    public void AddRaftGroup_WithoutOptions_GivesEachGroupItsOwnDirectory()
    {
        var services = new ServiceCollection();
        services.AddRaftGroup("billing").AddStateMachine<Counter>();
        services.AddRaftGroup("../votes").AddStateMachine<Counter>();
        using ServiceProvider provider = services.BuildServiceProvider();
        IOptionsMonitor<RaftGroupOptions> options = provider.GetRequiredService<IOptionsMonitor<RaftGroupOptions>>();

        Assert.Equal("raft-billing", Path.GetFileName(options.Get("billing").Directory));
        Assert.Equal("raft-..%2Fvotes", Path.GetFileName(options.Get("../votes").Directory));
    }

    [Fact]
    public async Task Host_WithTwoGroups_HasThemByName()
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddRaftGroup("a", o => o.Directory = Path.Combine(_home, "a")).AddStateMachine<Counter>();
        builder.Services.AddRaftGroup("b", o => o.Directory = Path.Combine(_home, "b")).AddStateMachine<Counter>();
        Assert.Throws<ArgumentException>(() => builder.Services.AddRaftGroup("a", _ => { }));
        using IHost host = builder.Build();
        await host.StartAsync();

        RaftGroup a = host.Services.GetRequiredKeyedService<RaftGroup>("a"),
            b = host.Services.GetRequiredKeyedService<RaftGroup>("b");
        await a.ProposeAsync(BitConverter.GetBytes(7L)).WaitAsync(TestLimits.Hang);

        Assert.Equal(7, await a.ReadAsync((Counter counter) => counter.Value).WaitAsync(TestLimits.Hang));
        Assert.Equal(0, await b.ReadAsync((Counter counter) => counter.Value).WaitAsync(TestLimits.Hang));
        Assert.Same(a.StateMachine, host.Services.GetRequiredKeyedService<Counter>("a"));
        InvalidOperationException several = Assert.Throws<InvalidOperationException>(host.Services.GetRequiredService<RaftGroup>);
        MessageAssert.Mentions(several.Message, "2 Raft groups", "a, b");
        await host.StopAsync();
        Assert.Equal(
            RaftErrorCode.Stopped,
            (await Assert.ThrowsAsync<RaftException>(() => a.ProposeAsync(new byte[8]).WaitAsync(TestLimits.Hang))).Code
        );
    }

    [Fact]
    public async Task Host_WithATypedStateMachine_HasOneGroupUnderBothTypes()
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddRaftGroup("a", o => o.Directory = _home).AddStateMachine<Length, string, int>();
        using IHost host = builder.Build();
        await host.StartAsync();

        RaftGroup<string, int> group = host.Services.GetRequiredService<RaftGroup<string, int>>();

        Assert.Equal(5, await group.ProposeAsync("hello").WaitAsync(TestLimits.Hang));
        Assert.Equal(2, await group.ProposeAsync("hi", "greeting").WaitAsync(TestLimits.Hang));
        Assert.Same(group, host.Services.GetRequiredService<RaftGroup>());
        Assert.Same(group, host.Services.GetRequiredKeyedService<RaftGroup<string, int>>("a"));
        await host.StopAsync();
    }

    [Fact]
    public void TypedStateMachine_AddedWithoutItsTypes_SaysWhatToCall()
    {
        RaftGroupBuilder group = new ServiceCollection().AddRaftGroup("a");

        InvalidOperationException error = Assert.Throws<InvalidOperationException>(group.AddStateMachine<Length>);

        Assert.Contains("AddStateMachine<Length, TCommand, TResult>()", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Host_WithWrongOptions_DoesNotStart_AndNamesThemAll()
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddRaftGroup("billing", o => o.Members = new() { [2] = "here", [3] = "10.0.0.3:7001" }).AddStateMachine<Counter>();
        using IHost host = builder.Build();

        OptionsValidationException error = await Assert.ThrowsAsync<OptionsValidationException>(() => host.StartAsync());

        MessageAssert.Mentions(error.Message, "'billing'", "cannot start");
        foreach (
            string part in (string[])
                ["Directory is not set", "Members must contain this member's address", "'here' is not a valid host:port address"]
        )
        {
            Assert.Contains(part, error.Message, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task Host_WithoutAStateMachine_SaysWhatToCall()
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddRaftGroup("billing", o => o.Directory = _home);
        using IHost host = builder.Build();

        InvalidOperationException error = await Assert.ThrowsAsync<InvalidOperationException>(() => host.StartAsync());

        Assert.Contains("AddStateMachine<T>()", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public Task Host_WithUnnamedOptions_SaysToNameThem() =>
        AssertStartFailsAsync(static b => b.Services.Configure<RaftGroupOptions>(b.Configuration), "without a group name");

    [Fact]
    public Task Host_WithUnnamedBoundOptions_SaysToNameThem() =>
        AssertStartFailsAsync(static b => b.Services.AddOptions<RaftGroupOptions>().BindConfiguration("Raft"), "without a group name");

    [Fact]
    public Task Host_WithASecondStateMachineInstance_SaysHowToRead() =>
        AssertStartFailsAsync(static b => b.Services.AddSingleton<Counter>(), "ReadAsync((Counter state)");

    [Fact]
    public async Task Host_WithAPortInUse_SaysWhichOne()
    {
        string address = $"127.0.0.1:{TestPorts.Take()}";
        RaftGroupOptions Options(string folder) =>
            new()
            {
                Directory = Path.Combine(_home, folder),
                Members = new() { [1] = address },
            };
        await using var first = new RaftGroup("a", Options("1"), new Counter());
        await using var second = new RaftGroup("b", Options("2"), new Counter());
        await first.StartAsync();

        IOException error = await Assert.ThrowsAsync<IOException>(() => second.StartAsync());

        Assert.Contains(address, error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Group_InAUnitTest_CanBeReplaced()
    {
        await using RaftGroup group = new EchoGroup();

        Assert.Equal([7], await group.ProposeAsync(new byte[] { 7 }));
        Assert.DoesNotContain(typeof(RaftGroup).GetMethods(), static m => (!m.IsVirtual || m.IsFinal) && m.DeclaringType != typeof(object));
    }

    private async Task AssertStartFailsAsync(Action<HostApplicationBuilder> mistake, string advice)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddRaftGroup("billing", o => o.Directory = _home).AddStateMachine<Counter>();
        mistake(builder);
        using IHost host = builder.Build();

        InvalidOperationException error = await Assert.ThrowsAsync<InvalidOperationException>(() => host.StartAsync());

        Assert.Contains(advice, error.Message, StringComparison.Ordinal);
    }

    private sealed class Length : RaftStateMachine<string, int>
    {
        protected override int Apply(string command) => command.Length;

        protected override void WriteSnapshot(Stream output) { }

        protected override void ReadSnapshot(Stream input) { }
    }

    private sealed class EchoGroup : RaftGroup
    {
        public override Task<byte[]> ProposeAsync(ReadOnlyMemory<byte> command, CancellationToken cancellationToken = default) =>
            Task.FromResult(command.ToArray());
    }

    private sealed class ContainerWithoutVolume : GroupEnvironment
    {
        internal override bool LacksVolume(string directory) => true;
    }
}
