// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Samples.Swarmctl;

namespace Swarm.Ctl.Tests;

/// <summary>Tests the two meanings of the --host flag.</summary>
public sealed class HostFlagsTests
{
    [Theory]
    [InlineData("", "a.example", "10.0.0.5 db")]
    [InlineData("--host b.example,c.example", "b.example,c.example", "10.0.0.5 db")]
    [InlineData("--host cache:10.0.0.6", "a.example", "10.0.0.6 cache")]
    [InlineData("--host b.example --host cache:10.0.0.6", "b.example", "10.0.0.6 cache")]
    [InlineData("--host-add b.example --host-rm db:10.0.0.5", "a.example,b.example", "")]
    [InlineData("--host-rm a.example", null, "10.0.0.5 db")]
    [InlineData("--label owner=me", "a.example", "10.0.0.5 db")]
    public void Update_OneKindOfHosts_KeepsTheOtherKind(string flags, string? names, string lines)
    {
        ServiceSpec spec = Map("--name shop --image shop --host a.example --host db:10.0.0.5", static f => f.ForCreate).Create();

        Map(flags, static f => f.ForUpdate).Apply(spec);

        Assert.Equal(names, spec.Annotations.Labels.GetValueOrDefault(GatewayLabels.Host));
        Assert.Equal(lines, string.Join(',', spec.Task.Container.Hosts));
    }

    [Fact]
    public void Create_Process_HasHostNamesButNoHostsFile()
    {
        const string Process = "--name shop --runtime process --command shop --host ";

        Assert.Equal("a.example", Map(Process + "a.example", static f => f.ForCreate).Create().Annotations.Labels[GatewayLabels.Host]);
        SwarmException error = Assert.Throws<SwarmException>(Map(Process + "db:10.0.0.5", static f => f.ForCreate).Create);
        Assert.Contains("works only for containers", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Create_UrlAsHost_SaysWhatToUse()
    {
        await using TestManager manager = await TestManager.StartAsync();

        CtlResult result = await manager.CtlAsync("service", "create", "--name", "shop", "--image", "shop", "--host", "https://a.example");

        Assert.Contains("use only the URL's host name", result.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task SecretUpdate_CertificateOfTheCluster_NamesTheReason()
    {
        await using TestManager manager = await TestManager.StartAsync();
        var spec = new SecretSpec { Annotations = new Annotations { Name = "https:a.example" } };
        await manager.PutAsync(
            new Secret
            {
                Id = "certificate",
                Spec = spec,
                Internal = true,
            }
        );
        manager.Input = "new";

        CtlResult result = await manager.CtlAsync("secret", "update", "https:a.example");

        Assert.Contains("the cluster manages the secret https:a.example", result.Error, StringComparison.Ordinal);
    }

    private static ServiceSpecMapper Map(string line, Func<ServiceFlags, IEnumerable<Symbol>> select)
    {
        var flags = new ServiceFlags();
        var command = new Command("test");
        foreach (Option option in select(flags).OfType<Option>())
        {
            command.Options.Add(option);
        }

        ParseResult result = command.Parse(line);
        Assert.Empty(result.Errors);
        return new ServiceSpecMapper(flags, result);
    }
}
