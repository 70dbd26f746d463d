// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Swarm.Api;
using Swarm.Core;

namespace Swarm.Compose.Tests;

/// <summary>Tests files as editors and shells save them, and the spellings that Docker Compose accepts.</summary>
public sealed class SavedFilesTests
{
    private static readonly Dictionary<string, string> _project = new(StringComparer.Ordinal)
    {
        ["compose.yml"] =
            "# Grüße\nservices:\n  web:\n    image: shop:${RELEASE:-latest}\n    env_file: { path: web.env, required: false }\n",
        [".env"] = "# Grüße\nRELEASE=2.4\nUNUSED=plum$\n",
        ["web.env"] = "# first\nPASSWORD=Grüße\n",
    };

    [Theory]
    [InlineData("utf-8", "\r\n")]
    [InlineData("utf-8", "\r")]
    [InlineData("utf-16", "\r\n")]
    [InlineData("utf-16BE", "\n")]
    public void Load_WithAByteOrderMarkAndOtherLineEnds_GivesTheSameStack(string name, string lineEnd)
    {
        var encoding = Encoding.GetEncoding(name);

        ContainerSpec web = Load((_, text) => [.. encoding.Preamble, .. encoding.GetBytes(text.ReplaceLineEndings(lineEnd))]);

        Assert.Equal(("shop:2.4", "PASSWORD=Grüße"), (web.Image, Assert.Single(web.Env)));
    }

    [Theory]
    [InlineData("compose.yml", "latin1")]
    [InlineData(".env", "latin1")]
    [InlineData("web.env", "latin1")]
    [InlineData(".env", "utf-16")]
    public void Load_InAnUnmarkedEncoding_NamesTheFileAndTheCause(string file, string encoding)
    {
        SwarmException error = Assert.Throws<SwarmException>(() =>
            Load((name, text) => Encoding.GetEncoding(name == file ? encoding : "utf-8").GetBytes(text))
        );

        MessageAssert.Mentions(error.Message, Composed.PathOf(file), "UTF-8");
    }

    [Theory]
    [InlineData("deploy: { replicas: 3.0 }", "deploy: { replicas: 3 }")]
    [InlineData("mem_limit: 1e9", "mem_limit: 1000000000")]
    [InlineData("stop_grace_period: 1w1.5d30m", "stop_grace_period: 204h30m")]
    [InlineData("ports: [{ target: 53, protocol: UDP }]", "ports: [53/udp]")]
    public void Parse_AnotherSpelling_GivesTheSameService(string keys, string usual) =>
        Assert.Equal(Composed.Service(usual), Composed.Service(keys));

    [Fact]
    public void Parse_SeveralDocuments_MergesThem_AndACommandWithoutValueIsReset()
    {
        Stack stack = Composed.Read("services: { web: { image: a, command: old } }\n---\nservices: { web: { user: www, command: } }\n");

        ContainerSpec web = Assert.Single(stack.Services).Task.Container;
        Assert.Equal(("a", "www", 0), (web.Image, web.User, web.Args.Count));
    }

    [Fact]
    public void Format_EmptyOverrideAndUnsetVariable_ReportsWarnings()
    {
        ComposeOptions options = Composed.With(("1.yml", "services: { web: { image: 'a${UNSET}' } }"), ("2.yml", "# nothing yet\n"));
        List<StackWarning> warnings = [];
        options.OnWarning = warnings.Add;

        Assert.Contains("image:", ComposeFile.Format(["/app/1.yml", "/app/2.yml"], options), StringComparison.Ordinal);
        MessageAssert.Mentions(string.Join('\n', warnings), "UNSET is not set", "2.yml:1: the file is empty");
    }

    [Theory]
    [InlineData("['8080:80']", "['127.0.0.1:8080:80']", "127.0.0.1")]
    [InlineData("['8080:80']", "['127.0.0.1:8080:80', '10.0.0.5:8080:80']", "127.0.0.1 10.0.0.5")]
    [InlineData("['127.0.0.1:8080:80']", "['10.0.0.5:8080:80']", "127.0.0.1 10.0.0.5")]
    public void Load_PortInAnOverride_KeepsEachAddress(string first, string second, string expected)
    {
        ComposeOptions options = Composed.With(
            ("1.yml", $"services: {{ web: {{ image: a, ports: {first} }} }}"),
            ("2.yml", $"services: {{ web: {{ ports: {second} }} }}")
        );

        ComposeMap web = new ComposeLoader(options, "/app/1.yml").Load(["/app/1.yml", "/app/2.yml"]).Map("services")!.Map("web")!;

        Assert.Equal(expected.Split(' '), web.List("ports").Cast<ComposeMap>().Select(static port => port.Text("host_ip")));
    }

    [Fact]
    public void Parse_InheritedEnvironment_WinsOverAnEnvFile()
    {
        Stack stack = Composed.Read(
            "services: { base: { image: a, environment: { A: base }, env_file: 1.env }, web: { extends: base, env_file: 2.env } }",
            ("1.env", "B=1\n"),
            ("2.env", "A=2\nB=2\n")
        );

        Assert.Equal(["A=base", "B=2"], stack.Services.Single(static s => s.Annotations.Name == "st_web").Task.Container.Env);
    }

    [Theory]
    [InlineData("aliases")]
    [InlineData("variables")]
    [InlineData("extends")]
    [InlineData("env_file")]
    public void Parse_SmallProjectThatExpandsToGigabytes_IsRefused(string kind)
    {
        string large = new('x', 1 << 20);
        string Repeat(Func<int, string> line) => string.Concat(Enumerable.Range(1, 2_000).Select(i => line(i) + "\n"));
        (string text, string file, string content) = kind switch
        {
            "aliases" => ($"x-0: &a {large}\n" + Repeat(static i => $"x-{i}: *a"), "a.env", ""),
            "variables" => ("services: {}", ".env", "A0=x\n" + Repeat(static i => $"A{i}=$A{i - 1}$A{i - 1}")),
            "extends" => ($"services:\n a: {{ image: {large} }}\n" + Repeat(static i => $" s{i}: {{ extends: a }}"), "a.env", ""),
            _ => ("services:\n" + Repeat(static i => $" s{i}: {{ image: a, env_file: a.env }}"), "a.env", $"A={large}"),
        };

        SwarmException error = Composed.Reject(text, (file, content));

        Assert.Equal(ComposeRules.Size.Id, error.Reason);
        MessageAssert.Mentions(error.Message, "32 MiB");
    }

    [Fact]
    public void PortRanges_CountTowardTheLimit() =>
        Assert.Equal(ComposeRules.Size.Id, Composed.Reject("services: { web: { image: a, ports: ['1-65535:1-65535'] } }").Reason);

    [Fact]
    public void EnvFiles_ThatWereConcatenated_LoseTheirMarks_AndAnOpenQuoteIsReported()
    {
        Stack stack = Composed.ReadService("env_file: a.env", ("a.env", "A=1\n\uFEFFB=\"two\n"));

        Assert.Equal(["A=1", "B=\"two"], stack.Services[0].Task.Container.Env);
        MessageAssert.Mentions(Assert.Single(stack.Warnings).ToString(), "a.env:2", "quotes");
    }

    private static ContainerSpec Load(Func<string, string, byte[]> save)
    {
        ComposeOptions options = Composed.With();
        options.ReadFile = path => save(Path.GetFileName(path), _project[Path.GetFileName(path)]);
        return Assert.Single(ComposeFile.Load("st", ["/app/compose.yml"], options).Services).Task.Container;
    }
}
