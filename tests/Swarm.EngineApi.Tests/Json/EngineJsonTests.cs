// SPDX-License-Identifier: Apache-2.0
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using CsCheck;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Objects;
using Swarm.EngineApi.Services.Specs;

namespace Swarm.EngineApi.Tests.Json;

/// <summary>Compares JSON output with that of Go's encoding/json package.</summary>
public sealed class EngineJsonTests
{
    private static readonly JsonSerializerOptions Options = EngineJson.CreateOptions(SampleJson.Default);

    [Theory]
    [InlineData("a <b> & 'c' / é 日本 \u00a0 \u007f 😀", "a <b> & 'c' / é 日本 \u00a0 \u007f 😀")]
    [InlineData("\"\\", "\\\"\\\\")]
    [InlineData("\b\f\n\r\t", "\\b\\f\\n\\r\\t")]
    [InlineData("\0\u001b\u001f", "\\u0000\\u001b\\u001f")]
    [InlineData("x\u2028\u2029y", "x\\u2028\\u2029y")]
    public void Write_Text_HasTheEscapesOfGo(string text, string escaped) => Assert.Equal($"\"{escaped}\"\n", Text(EngineJson.Write(text)));

    [Fact]
    public void Write_EventsStream_AlsoEscapesHtml() =>
        Assert.Equal("\"\\u003cb\\u003e \\u0026 é\"\n", Text(EngineJson.Write("<b> & é", escapesHtml: true)));

    [Fact]
    public void Write_AnyText_IsReadAgain() =>
        Gen
            .String.Seeded()
            .Sample(text =>
            {
                string valid = Encoding.UTF8.GetString(Encoding.UTF8.GetBytes(text));
                return JsonSerializer.Deserialize<string>(EngineJson.Write(valid).Span) == valid
                    && JsonSerializer.Deserialize<string>(EngineJson.Write(valid, escapesHtml: true).Span) == valid;
            });

    [Fact]
    public void Write_Message_HasTheOrderOfItsProperties_SortedMaps_AndALineEnd()
    {
        var driver = new DockerDriver
        {
            Name = "overlay",
            Options = new()
            {
                ["z"] = "1",
                ["a"] = "",
                ["A"] = "2",
            },
        };

        Assert.Equal("{\"Name\":\"overlay\",\"Options\":{\"A\":\"2\",\"a\":\"\",\"z\":\"1\"}}\n", Text(EngineJson.Write(driver)));
        Assert.Equal("{\"ID\":\"x1\"}\n", Text(EngineJson.Write(new DockerCreated { Id = "x1" })));
    }

    [Fact]
    public void Write_EmptyValues_AreOmittedAsInGo()
    {
        var filled = new Sample
        {
            Name = "a",
            Count = 1,
            Optional = 0,
            Items = [],
            Kept = [],
            Flag = true,
            Part = new DockerObjectVersion(),
            Ratio = 0.5f,
        };

        Assert.Equal("{\"Kept\":null,\"Always\":0}", JsonSerializer.Serialize(new Sample(), Options));
        Assert.Equal(
            "{\"Name\":\"a\",\"Count\":1,\"Optional\":0,\"Kept\":[],\"Flag\":true,\"Part\":{},\"Ratio\":0.5,\"Always\":0}",
            JsonSerializer.Serialize(filled, Options)
        );
    }

    [Fact]
    public void Read_Null_BecomesTheDefaultValue()
    {
        Sample sample = JsonSerializer.Deserialize<Sample>(
            """{"name":null,"COUNT":null,"Optional":null,"Items":null,"Flag":null,"Part":null,"Ratio":null,"unknown":{"a":1}}""",
            Options
        )!;

        Assert.Equal(new Sample(), sample);
    }

    [Theory]
    [InlineData(0.1f, "0.1")]
    [InlineData(1f, "1")]
    [InlineData(0.00001f, "0.00001")]
    [InlineData(1e-7f, "1e-7")]
    [InlineData(1.5e-10f, "1.5e-10")]
    [InlineData(1e20f, "100000000000000000000")]
    [InlineData(1e21f, "1e+21")]
    [InlineData(-0.25f, "-0.25")]
    public void Write_Fraction_HasTheFormOfGo(float value, string text) => Assert.Equal(text, GoFloatConverter.Format(value));

    [Theory]
    [InlineData("{bad", "invalid JSON: syntax error in line 1 at byte 2")]
    [InlineData("""{"Name":"a" """, "invalid JSON: syntax error in line 1")]
    [InlineData(" ", "invalid JSON: got EOF while reading request body")]
    [InlineData("""{"Name":5}""", "invalid JSON: json: cannot unmarshal number into Go struct field Driver.Name of type string")]
    [InlineData("""{"Options":{"a":5}}""", "invalid JSON: the value of $.Options")]
    [InlineData("""{"Options":[]}""", "invalid JSON: the value of $.Options has the wrong type, or is out of range")]
    [InlineData("""{} {}""", "unexpected content after JSON")]
    public void Read_InvalidText_IsRejected(string text, string start)
    {
        EngineApiException error = Assert.Throws<EngineApiException>(() => EngineJson.Read<DockerDriver>(Encoding.UTF8.GetBytes(text)));

        Assert.Equal(400, error.Status);
        Assert.StartsWith(start, error.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("Swarm", error.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(
        """{"Mode":{"Replicated":{"Replicas":-1}}}""",
        "number -1 into Go struct field ServiceSpec.Mode.Replicated.Replicas of type uint64"
    )]
    [InlineData(
        """{"mode":{"Replicated":{"replicas":"2"}}}""",
        "string into Go struct field ServiceSpec.Mode.Replicated.Replicas of type uint64"
    )]
    [InlineData(
        """{"TaskTemplate":{"ContainerSpec":{"TTY":1}}}""",
        "number into Go struct field ServiceSpec.TaskTemplate.ContainerSpec.TTY of type bool"
    )]
    public void Read_WrongValue_HasTheTextOfGo(string text, string words)
    {
        EngineApiException error = Assert.Throws<EngineApiException>(() =>
            EngineJson.Read<DockerServiceSpec>(Encoding.UTF8.GetBytes(text))
        );

        Assert.Equal("invalid JSON: json: cannot unmarshal " + words, error.Message);
    }

    [Fact]
    public void Read_Map_HasTextsForNulls() =>
        Assert.Equal(
            "{\"Options\":{\"a\":\"\",\"b\":\"1\"}}\n",
            Text(EngineJson.Write(EngineJson.Read<DockerDriver>("""{"Options":{"b":"1","a":null}}"""u8)))
        );

    [Fact]
    public void Read_NullMessage_BecomesAnEmptyMessage() => Assert.Equal(new DockerDriver(), EngineJson.Read<DockerDriver>("null"u8));

    private static string Text(ReadOnlyMemory<byte> json) => Encoding.UTF8.GetString(json.Span);
}

/// <summary>A message with each kind of value.</summary>
internal sealed record Sample
{
    [OmitEmpty]
    public string Name { get; set; } = "";

    [OmitEmpty]
    public ulong Count { get; set; }

    [OmitEmpty]
    public ulong? Optional { get; set; }

    [OmitEmpty]
    public List<string>? Items { get; set; }

    public List<string>? Kept { get; set; }

    [OmitEmpty]
    public bool Flag { get; set; }

    [OmitEmpty]
    public DockerObjectVersion? Part { get; set; }

    [OmitEmpty]
    public float Ratio { get; set; }

    public int Always { get; set; }
}

[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
[JsonSerializable(typeof(Sample))]
internal sealed partial class SampleJson : JsonSerializerContext;
