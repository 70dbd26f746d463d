// SPDX-License-Identifier: Apache-2.0
using System.Collections;
using System.ComponentModel;
using System.Reflection;
using System.Runtime.Versioning;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.RegularExpressions;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;
using Swarm.Agent;
using Swarm.Agent.Internal;
using Swarm.Agent.Networking;
using Swarm.Core;
using Swarm.Gateway;
using Swarm.Hosting;
using Swarm.Raft;
using Swarm.Raft.Hosting;
using Swarm.Runtime;
using Swarm.Runtime.Docker;
using Swarm.Runtime.Process;

namespace Swarm.Architecture.Tests;

/// <summary>Tests that every package's options can be set from configuration.</summary>
[SupportedOSPlatform("linux")]
public sealed class OptionsTests : IDisposable
{
    private readonly string _home = Directory.CreateTempSubdirectory("options-").FullName;

    public void Dispose() => Directory.Delete(_home, recursive: true);

    [Fact]
    public void Options_OfAllPackages_CanBeSetFromText()
    {
        HashSet<string> injected =
        [
            .. RepositoryRoot
                .Files("src", "*.cs")
                .SelectMany(static file => Regex.Matches(File.ReadAllText(file), @"IOptions\w*<(\w+)>"))
                .Select(static match => match.Groups[1].Value),
        ];
        Type[] types =
        [
            .. Directory
                .GetFiles(AppContext.BaseDirectory, "Swarm.*.dll")
                .SelectMany(static file => Assembly.Load(Path.GetFileNameWithoutExtension(file)).GetExportedTypes())
                .Where(type => injected.Contains(type.Name) && type != typeof(SwarmNodeOptions)),
        ];

        Assert.Equal(
            [
                "RaftGroupOptions:Tls:CaCertificate", // CaCertificatePath
                "RaftGroupOptions:Tls:Certificate", // CertificatePath
                "SwarmAgentOptions:GenericResources", // SwarmNodeOptions.Placement.GenericResources
            ],
            types.SelectMany(static type => FindUnbound(type, type.Name)).Order(StringComparer.Ordinal)
        );
    }

    [Fact]
    public void Addresses_FromTheConfiguration_AreParsed()
    {
        using IHost host = Build(
            static node => node.Services.AddSwarmGateway(),
            "Http=127.0.0.1:8080",
            "TrustedProxies:0=10.0.0.1",
            "Uplinks=10.1.0.0/20",
            "DnsServers:0=[::1]:53"
        );

        Assert.Equal(8080, Get<SwarmGatewayOptions>(host).HttpEndPoint.Port);
        Assert.Equal("10.0.0.1/32", Assert.Single(Get<SwarmGatewayOptions>(host).ParseTrustedProxies()).ToString());
        Assert.Equal("10.1.0.0/20", Get<NodeNetworksOptions>(host).ParseUplinks().ToString());
        Assert.Equal(53, Assert.Single(Get<NodeNetworksOptions>(host).ParseDnsServers()!).Port);
    }

    [Theory]
    [InlineData("Http=80")]
    [InlineData("Https=example.org:443")]
    [InlineData("TrustedProxies:0=10.0.0.5/8")]
    [InlineData("Uplinks=wrong")]
    [InlineData("DnsServers:0=wrong")]
    [InlineData("Tls:CertificatePath=missing.pem")]
    [InlineData("Tls:CertificatePath=")]
    [InlineData("Tls:CertificateKeyPath=key.pem")]
    [InlineData("Tls:CaCertificatePath=missing.pem")]
    public async Task Option_WithAWrongText_StopsTheStart(string setting)
    {
        using IHost host = Build(
            node =>
            {
                node.UseNetworks(networks => networks.StateDirectory = At("networks"));
                node.Services.AddSwarmGateway();
                node.Services.AddRaftGroup("group").AddStateMachine<UnusedMachine>();
            },
            setting
        );

        Exception error = await Assert.ThrowsAnyAsync<Exception>(() => host.StartAsync());

        Assert.Contains(setting.Replace("Tls:", "", StringComparison.Ordinal).Split(':', '=')[0], error.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("member.pfx", null, "secret")]
    [InlineData("both.pem", null, "")]
    [InlineData("member.pem", "key.pem", "secret")]
    public void Certificates_FromFiles_ReachTheTransport(string file, string? keyFile, string password)
    {
        using var authority = new TestCertificateAuthority();
        using X509Certificate2 member = authority.Issue("member");
        using ECDsa key = member.GetECDsaPrivateKey()!;
        var encryption = new PbeParameters(PbeEncryptionAlgorithm.Aes128Cbc, HashAlgorithmName.SHA256, 1);
        File.WriteAllText(At("ca.pem"), authority.Certificate.ExportCertificatePem());
        File.WriteAllBytes(At("member.pfx"), member.Export(X509ContentType.Pkcs12, "secret"));
        File.WriteAllLines(At("both.pem"), [member.ExportCertificatePem(), key.ExportPkcs8PrivateKeyPem()]);
        File.WriteAllText(At("member.pem"), member.ExportCertificatePem());
        File.WriteAllText(At("key.pem"), key.ExportEncryptedPkcs8PrivateKeyPem("secret", encryption));
        List<string> settings =
        [
            "Members:1=127.0.0.1:7001",
            $"Tls:CertificatePath={At(file)}",
            $"Tls:CertificatePassword={password}",
            $"Tls:CaCertificatePath={At("ca.pem")}",
        ];
        if (keyFile is not null)
        {
            settings.Add($"Tls:CertificateKeyPath={At(keyFile)}");
        }

        using IHost host = Build(static node => node.Services.AddRaftGroup("group"), settings);
        TcpRaftTransportOptions transport = host
            .Services.GetRequiredService<IOptionsMonitor<RaftGroupOptions>>()
            .Get("group")
            .CreateTransport("group");

        Assert.Equal("127.0.0.1:7001", transport.Address);
        Assert.Equal(member.Thumbprint, transport.Certificate?.Thumbprint);
        Assert.Equal(authority.Certificate.Thumbprint, transport.CaCertificate?.Thumbprint);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void VolumeDirectory_OnlyIfNotSet_IsInTheStateDirectory(bool isSet)
    {
        string own = isSet ? At("own") : "";
        using IHost host = Build(static node => node.UseInProcessExecutor(static _ => { }), $"VolumeDirectory={own}");

        host.Services.GetRequiredService<SwarmNode>();

        Assert.Equal(isSet ? own : Path.Combine(At("state"), "volumes"), Get<SwarmAgentOptions>(host).VolumeDirectory);
    }

    [Fact]
    public void Networks_WithoutOptions_UseTheStateDirectory()
    {
        using IHost host = Build(static node => node.UseNetworks());

        host.Services.GetRequiredService<INodeNetworks>();

        Assert.Equal(Path.Combine(At("state"), "networks"), Get<NodeNetworksOptions>(host).StateDirectory);
    }

    [Fact]
    public void Parts_AddedTwice_ExistOnceWithAllOptions()
    {
        using IHost host = Build(static node =>
        {
            node.UseProcessExecutor(static o => o.MaxPorts = 2).UseProcessExecutor(static o => o.MaxPorts++);
            node.UseDockerExecutor(static o => o.MaxConcurrentPulls = 7).UseDockerExecutor(static o => o.MaxConcurrentPulls++);
            node.UseNetworks(static o => o.Owner = "a").UseNetworks(static o => o.Owner += "b");
            Assert.Equal(3, node.Services.Count(static s => s.ServiceType == typeof(IExecutor)));
            Assert.Single(node.Services, static s => s.ServiceType == typeof(INodeNetworks));
        });

        Assert.Equal(3, Get<ProcessExecutorOptions>(host).MaxPorts);
        Assert.Equal(8, Get<DockerExecutorOptions>(host).MaxConcurrentPulls);
        Assert.Equal("ab", Get<NodeNetworksOptions>(host).Owner);
    }

    private static T Get<T>(IHost host)
        where T : class => host.Services.GetRequiredService<IOptions<T>>().Value;

    private static IEnumerable<string> FindUnbound(Type type, string path)
    {
        if (type.IsGenericType && type.IsAssignableTo(typeof(IEnumerable)))
        {
            return type.GenericTypeArguments.SelectMany(element => FindUnbound(element, path));
        }

        if (type.Name.EndsWith("Options", StringComparison.Ordinal))
        {
            return type.GetProperties()
                .Where(static property => !property.IsDefined(typeof(EditorBrowsableAttribute)))
                .SelectMany(property => FindUnbound(property.PropertyType, $"{path}:{property.Name}"));
        }

        bool isCode = type.IsInterface || type.IsAssignableTo(typeof(Delegate));
        return isCode || TypeDescriptor.GetConverter(type).CanConvertFrom(typeof(string)) ? [] : [path];
    }

    private string At(string name) => Path.Combine(_home, name);

    private IHost Build(Action<ISwarmBuilder> configure, params IEnumerable<string> settings)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Configuration.AddCommandLine([.. settings]);
        builder.Services.Configure<SwarmGatewayOptions>(builder.Configuration);
        builder.Services.Configure<NodeNetworksOptions>(builder.Configuration);
        builder.Services.Configure<SwarmAgentOptions>(builder.Configuration);
        builder.Services.Configure<RaftGroupOptions>("group", builder.Configuration);
        configure(builder.Services.AddSwarmNode(node => node.StateDirectory = At("state")));
        return builder.Build();
    }

    private sealed class UnusedMachine : RaftStateMachine
    {
        protected override byte[] Apply(ReadOnlySpan<byte> command) => throw new NotSupportedException();

        protected override void WriteSnapshot(Stream output) => throw new NotSupportedException();

        protected override void ReadSnapshot(Stream input) => throw new NotSupportedException();
    }
}
