// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Nodes;
using Swarm.Core;
using Swarm.Rpc;

namespace Swarm.Client.Tests.Connections;

public sealed class ClientFileTests : IDisposable
{
    private static readonly ClusterCa Ca = ClusterCa.Create(CertificateIssuer.Default, DateTimeOffset.UtcNow);

    private readonly string _home = Directory.CreateTempSubdirectory("swarm-client-file-").FullName;
    private readonly ClientFile _file = new(
        "alice",
        ["10.0.0.1:4242", "manager.example:4242", "10.0.0.1:4242"],
        Ca.IssueClientCredentials("id", isReadOnly: true, "cluster1", TimeSpan.FromDays(1), DateTimeOffset.UtcNow)
    );

    public void Dispose() => Directory.Delete(_home, recursive: true);

    [Fact]
    public void Save_ThenLoad_GivesTheSameContent()
    {
        string path = Path.Combine(_home, "alice.swarm");

        _file.Save(path);
        ClientFile loaded = ClientFile.Load(path);

        Assert.Equal("alice", loaded.Name);
        Assert.Equal(["10.0.0.1:4242", "manager.example:4242"], loaded.Managers);
        Assert.Equal(_file.Credentials.RootPem, loaded.Credentials.RootPem);
        Assert.Equal(_file.Credentials.Pair.CertificatePem, loaded.Credentials.Pair.CertificatePem);
        Assert.Equal(_file.Credentials.Pair.KeyPem, loaded.Credentials.Pair.KeyPem);
        Assert.Equal(["alice.swarm"], Directory.GetFiles(_home).Select(Path.GetFileName));
        Assert.DoesNotContain("PRIVATE", loaded.ToString(), StringComparison.Ordinal);
        Assert.True(TestFilePermissions.IsPrivate(path));
    }

    [Fact]
    public void Save_ExistingFile_IsKept()
    {
        string path = Path.Combine(_home, "alice.swarm");
        File.WriteAllText(path, "old");

        Assert.Equal(SwarmErrorCode.AlreadyExists, Assert.Throws<SwarmException>(() => _file.Save(path)).Code);
        Assert.Equal("old", File.ReadAllText(path));
    }

    [Fact]
    public void Save_MissingDirectory_IsOneClearError()
    {
        SwarmException e = Assert.Throws<SwarmException>(() => _file.Save(Path.Combine(_home, "missing", "alice.swarm")));

        Assert.Equal(SwarmErrorCode.ResourceExhausted, e.Code);
        Assert.Contains("cannot write the client file", e.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Load_MissingFile_SaysHowToGetOne()
    {
        SwarmException e = Assert.Throws<SwarmException>(() => ClientFile.Load(Path.Combine(_home, "nobody.swarm")));

        Assert.Equal(SwarmErrorCode.NotFound, e.Code);
        MessageAssert.Mentions(e.Message, "swarmctl client create NAME", "Clients.CreateAsync");
    }

    [Theory]
    [InlineData("version", null, "it has no format version")]
    [InlineData("version", "2", "it has format version 2, but this program supports only version 1")]
    [InlineData("name", "7", "the string property \"name\" is missing")]
    [InlineData("managers", "[]", "it contains no managers")]
    [InlineData("managers", "[7]", "\"managers\" must contain strings")]
    [InlineData("managers", "[\"10.0.0.1\"]", "'10.0.0.1' is not a valid address")]
    [InlineData("rootCertificate", "\"text\"", "contains no PEM certificate")]
    [InlineData("certificate", null, "the string property \"certificate\" is missing")]
    [InlineData("key", "\"text\"", "the private key does not match the client's certificate")]
    public void Parse_CorruptProperty_SaysWhatIsWrong(string property, string? value, string message)
    {
        string path = Path.Combine(_home, "alice.swarm");
        _file.Save(path);
        JsonObject json = JsonNode.Parse(File.ReadAllText(path))!.AsObject();
        json.Remove(property);
        if (value is not null)
        {
            json[property] = JsonNode.Parse(value);
        }

        SwarmException e = Assert.Throws<SwarmException>(() => ClientFile.Parse(json.ToJsonString()));

        Assert.Equal(SwarmErrorCode.InvalidArgument, e.Code);
        Assert.StartsWith("the provided string is not a valid client file: ", e.Message, StringComparison.Ordinal);
        Assert.Contains(message, e.Message, StringComparison.Ordinal);
        Assert.DoesNotContain('\n', e.Message);
    }

    [Theory]
    [InlineData("rootCertificate")]
    [InlineData("certificate")]
    public void Parse_CorruptSignature_SaysSo(string property)
    {
        string path = Path.Combine(_home, "alice.swarm");
        _file.Save(path);
        JsonNode json = JsonNode.Parse(File.ReadAllText(path))!;
        json[property] = TestCertificateAuthority.CorruptSignature((string)json[property]!);

        SwarmException e = Assert.Throws<SwarmException>(() => ClientFile.Parse(json.ToJsonString()));

        Assert.Matches("not a valid client file: .* does not have a valid (self-)?signature", e.Message);
    }

    [Theory]
    [InlineData("")]
    [InlineData("[]")]
    [InlineData("{\"key\": \"secret")]
    public void Parse_OtherText_IsRejectedWithoutRepeatingIt(string text)
    {
        SwarmException e = Assert.Throws<SwarmException>(() => ClientFile.Parse(text));

        Assert.Equal(SwarmErrorCode.InvalidArgument, e.Code);
        Assert.DoesNotContain("secret", e.Message, StringComparison.Ordinal);
    }
}
