// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Manager.Tests.ControlApi;

/// <summary>An invalid template would make every task fail, so the control API rejects it wherever templates are allowed.</summary>
public sealed class TemplateRuleTests
{
    private static readonly Driver _templating = new() { Name = "golang" };

    private static readonly Dictionary<string, Action<string>> _places = new()
    {
        ["environment variable X"] = static text => Specs.CheckContainer(c => c.Env.Add("X=" + text)),
        ["the host name"] = static text => Specs.CheckContainer(c => c.Hostname = text),
        ["the source of mount /t"] = static text => Specs.CheckContainer(c => c.Mounts.Add(new Mount { Source = text, Target = "/t" })),
        ["the target of mount"] = static text => Specs.CheckContainer(c => c.Mounts.Add(new Mount { Source = "/s", Target = text })),
        ["volume label of mount /t: a"] = static text =>
            Specs.CheckContainer(c =>
                c.Mounts.Add(
                    new Mount
                    {
                        Type = Mount.Types.Type.Volume,
                        Target = "/t",
                        VolumeOptions = new() { Labels = { ["a"] = text } },
                    }
                )
            ),
        ["volume option of mount /t: a"] = static text =>
            Specs.CheckContainer(c =>
                c.Mounts.Add(
                    new Mount
                    {
                        Type = Mount.Types.Type.Volume,
                        Target = "/t",
                        VolumeOptions = new()
                        {
                            DriverConfig = new() { Name = "local", Options = { ["a"] = text } },
                        },
                    }
                )
            ),
        ["environment variable Y"] = static text => Specs.CheckProcess(p => p.Env.Add("Y=" + text)),
        ["the working directory"] = static text => Specs.CheckProcess(p => p.Dir = "/" + text),
        ["the secret"] = static text => SpecValidator.Validate(Specs.Secret("s", text).WithTemplating(_templating)),
        ["the config"] = static text => SpecValidator.Validate(Specs.Config("c", text).WithTemplating(_templating)),
    };

    public static TheoryData<string> Places => new(_places.Keys);

    [Theory]
    [MemberData(nameof(Places))]
    public void Template_Accepted(string place) => _places[place]("{{.Task.Slot}} {{.Node.Hostname}}");

    [Theory]
    [MemberData(nameof(Places))]
    public void Template_Rejected(string place)
    {
        SwarmException error = SpecRules.Template.Rejects(() => _places[place]("{{.Nope.Field}}"));

        Assert.StartsWith($"invalid template in {place}", error.Message, StringComparison.Ordinal);
        Assert.Contains("{{.Nope.Field}} at character", error.Message, StringComparison.Ordinal);
        Assert.Contains("the field '.Nope.Field' does not exist", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Arguments_WithBraces_AreNoTemplates() => Specs.CheckProcess(static p => p.Args.Add("{{.Names}}"));

    [Fact]
    public void Label_MustExistInTheService()
    {
        SpecRules.Template.Rejects(static () => Specs.CheckContainer(static c => c.Env.Add("X={{.Service.Labels.tier}}")));
        Specs.Check(static service =>
        {
            service.Annotations.Labels["tier"] = "front";
            service.Task.Container.Env.Add("X={{.Service.Labels.tier}}");
        });
    }

    [Fact]
    public async Task VariableWithConfig_NeedsTheConfigInItsService()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        Config config = (
            await harness.Control.CreateConfig(new CreateConfigRequest { Spec = Specs.Config("greeting", "hello") }, harness.Context)
        ).Config;
        ServiceSpec spec = Specs.Process();
        var process = spec.Task.Generic.Payload.Unpack<ProcessSpec>();
        process.Env.Add("X={{config `greeting`}}");
        spec.Task.Generic.Payload = Google.Protobuf.WellKnownTypes.Any.Pack(process);

        SwarmException error = await SpecRules.Template.RejectsAsync(() => harness.CreateServiceAsync(spec));
        Assert.Contains("environment variable X", error.Message, StringComparison.Ordinal);
        Assert.Contains("the task has no config with target 'greeting'", error.Message, StringComparison.Ordinal);

        spec.Task.ResourceReferences.Add(new ResourceReference { ResourceId = config.Id, ResourceType = ResourceType.Config });
        await harness.CreateServiceAsync(spec);
    }

    [Fact]
    public async Task TemplateOfAConfig_IsCheckedWithEachServiceThatUsesIt()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        Config config = (
            await harness.Control.CreateConfig(
                new CreateConfigRequest { Spec = Specs.Config("c", "a\n b {{.Service.Labels.tier}}").WithTemplating(_templating) },
                harness.Context
            )
        ).Config;
        ServiceSpec spec = Specs.Process();
        spec.Task.ResourceReferences.Add(new ResourceReference { ResourceId = config.Id, ResourceType = ResourceType.Config });

        SwarmException error = await SpecRules.Template.RejectsAsync(() => harness.CreateServiceAsync(spec));
        MessageAssert.Mentions(error.Message, "config c", "{{.Service.Labels.tier}}", "line 2, character 4", "no label 'tier'");

        spec.Annotations.Labels["tier"] = "front";
        await harness.CreateServiceAsync(spec);
    }
}
