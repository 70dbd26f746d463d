// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization;
using Google.Protobuf;

namespace Swarm.Jobs.Tests;

public sealed partial class JobEnumTests
{
    internal enum Operation
    {
        Charge,
        Refund,
    }

    [Flags]
    internal enum Channels
    {
        Mail = 1,
        Phone = 2,
    }

    [JsonConverter(typeof(JsonNumberEnumConverter<Code>))]
    internal enum Code
    {
        Accepted = 7,
    }

    [Fact]
    public void Enums_AreStoredByName_UnlessAConverterOptsOut()
    {
        AssertStoredAs("'Refund'", Operation.Refund);
        AssertStoredAs("['Refund',null]", new Operation?[] { Operation.Refund, null });
        AssertStoredAs("'Mail, Phone'", Channels.Mail | Channels.Phone);
        AssertStoredAs("''", default(Channels));
        AssertStoredAs("{'Refund':1}", new Dictionary<Operation, int> { [Operation.Refund] = 1 });
        AssertStoredAs("7", Code.Accepted);
        AssertStoredAs("{'Operation':1,'Code':7}", new OptedOut(Operation.Refund, Code.Accepted));
        Assert.Throws<PermanentJobException>(() => new HostedAttempt().SetResult((Operation)9));
    }

    [Theory]
    [InlineData("{'Charge':1}")]
    [InlineData("{'Charge':'1'}")]
    [InlineData("{'Charge':''}")]
    [InlineData("{'Charge':'Void'}")]
    [InlineData("{'1':'Charge'}")]
    public void NumberOrUnknownName_MakesTheJobUnreadable(string stored)
    {
        ByteString data = ByteString.CopyFromUtf8(stored.Replace('\'', '"'));

        Assert.Throws<UnreadableJobException>(() =>
            TypedJobWork<Dictionary<Operation, Operation>>.Deserialize(data, JobJson.Create<Dictionary<Operation, Operation>>())
        );
    }

    [Fact]
    public void GeneratedContract_WithImplicitNumbers_IsRejectedWithTheFix()
    {
        JobJson.RequireSafeArguments(NamedEnumJson.Default.Payment);
        JobJson.RequireSafeArguments(NumericEnumJson.Default.OptedOut);

        var error = Assert.Throws<ArgumentException>(() => JobJson.RequireSafeArguments(NumericEnumJson.Default.Payment));
        Assert.Contains("UseStringEnumConverter = true", error.Message, StringComparison.Ordinal);
        Assert.Throws<PermanentJobException>(() => new HostedAttempt().SetResult(new Payment(null, []), NumericEnumJson.Default.Payment));
    }

    [Fact]
    public void ObjectMember_IsRejected_UnlessTheContractStoresEnumsByName()
    {
        JobJson.RequireSafeArguments(JobJson.Create<Boxed>());
        JobJson.RequireSafeArguments(NamedEnumJson.Default.Boxed);
        Assert.Equal("""{"Value":"Refund"}""", JsonSerializer.Serialize(new Boxed(Operation.Refund), NamedEnumJson.Default.Boxed));

        var error = Assert.Throws<ArgumentException>(() => JobJson.RequireSafeArguments(NumericEnumJson.Default.Boxed));
        Assert.Contains("of type object", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void UnknownName_AppearsInTheError()
    {
        var error = Assert.Throws<JsonException>(() => JsonSerializer.Deserialize("\"Void\"", JobJson.Create<Operation>()));
        Assert.Contains("'Void'", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Stacks_AreRejectedAtAnyDepth()
    {
        JobJson.RequireSafeArguments(JobJson.Create<Queue<int>>());
        Assert.Throws<ArgumentException>(() => JobJson.RequireSafeArguments(JobJson.Create<Tuple<Stack<int>>>()));
        Assert.Throws<ArgumentException>(() => JobJson.RequireSafeArguments(JobJson.Create<List<ConcurrentStack<int>>>()));
        Assert.Throws<ArgumentException>(() => JobJson.RequireSafeArguments(JobJson.Create<ImmutableStack<int>>()));
    }

    private static void AssertStoredAs<T>(string expected, T value)
    {
        expected = expected.Replace('\'', '"');
        Assert.Equal(expected, JsonSerializer.Serialize(value, JobJson.Create<T>()));
        foreach (JobAttempt attempt in new[] { new JobAttempt(), new HostedAttempt() })
        {
            attempt.SetResult(value);
            Assert.Equal(expected, attempt.Result.Text);
            Assert.Equal(value, attempt.Result.Read<T>());
        }
    }

    internal sealed record Boxed(object Value);

    internal sealed record Payment(Payment? Previous, List<Operation?> Steps);

    internal sealed record OptedOut([property: JsonConverter(typeof(JsonNumberEnumConverter<Operation>))] Operation Operation, Code Code);

    [JsonSerializable(typeof(Payment))]
    [JsonSerializable(typeof(OptedOut))]
    [JsonSerializable(typeof(Boxed))]
    internal sealed partial class NumericEnumJson : JsonSerializerContext;

    [JsonSourceGenerationOptions(UseStringEnumConverter = true)]
    [JsonSerializable(typeof(Payment))]
    [JsonSerializable(typeof(Boxed))]
    internal sealed partial class NamedEnumJson : JsonSerializerContext;
}
