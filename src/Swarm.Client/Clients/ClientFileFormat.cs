// SPDX-License-Identifier: Apache-2.0
using System.Buffers;
using System.Text.Encodings.Web;
using System.Text.Json;
using Google.Protobuf;
using Swarm.Core;
using Swarm.Rpc;

namespace Swarm.Client;

/// <summary>Reads and writes client files. Each is a single JSON object whose properties are listed in the package README.</summary>
internal static class ClientFileFormat
{
    /// <summary>The maximum file size in bytes. A typical file is about 2 KiB.</summary>
    public const int MaxBytes = 256 * 1024;

    private const int Version = 1;

    private static readonly JsonWriterOptions Readable = new() { Indented = true, Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    public static byte[] Write(ClientFile file)
    {
        var bytes = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(bytes, Readable))
        {
            json.WriteStartObject();
            json.WriteNumber("version", Version);
            json.WriteString("name", file.Name);
            json.WriteStartArray("managers");
            foreach (string manager in file.Managers)
            {
                json.WriteStringValue(manager);
            }

            json.WriteEndArray();
            json.WriteString("rootCertificate", file.Credentials.RootPem.Span);
            json.WriteString("certificate", file.Credentials.Pair.CertificatePem.Span);
            json.WriteString("key", file.Credentials.Pair.KeyPem.Span);
            json.WriteEndObject();
        }

        bytes.Write("\n"u8);
        return bytes.WrittenSpan.ToArray();
    }

    /// <exception cref="SwarmException">
    /// InvalidArgument: the text is not a valid client file. The message contains only the reason.
    /// </exception>
    public static ClientFile Read(ReadOnlyMemory<byte> text)
    {
        using JsonDocument json = Parse(text);
        JsonElement root = json.RootElement;
        if (
            root.ValueKind != JsonValueKind.Object
            || !root.TryGetProperty("version", out JsonElement version)
            || version.ValueKind != JsonValueKind.Number
        )
        {
            throw Invalid("it has no format version");
        }

        if (!version.TryGetInt32(out int number) || number != Version)
        {
            throw Invalid($"it has format version {version}, but this program supports only version {Version}");
        }

        CertificateIssuer issuer = CertificateIssuer.Default;
        ByteString rootPem = GetBytes(root, "rootCertificate");
        _ = issuer.ReadSubject(rootPem);
        var pair = new CertificateKeyPair(GetBytes(root, "certificate"), GetBytes(root, "key"));
        return new ClientFile(GetText(root, "name"), GetManagers(root), ClientCredentials.Create(issuer, pair, rootPem));
    }

    private static JsonDocument Parse(ReadOnlyMemory<byte> text)
    {
        try
        {
            return JsonDocument.Parse(text);
        }
        catch (JsonException e)
        {
            // Omit the exception message, which could leak secret file contents.
            throw Invalid($"it is not valid JSON (line {e.LineNumber + 1})");
        }
    }

    private static List<string> GetManagers(JsonElement root)
    {
        var managers = new List<string>();
        if (root.TryGetProperty("managers", out JsonElement list) && list.ValueKind == JsonValueKind.Array)
        {
            foreach (JsonElement item in list.EnumerateArray())
            {
                managers.Add(item.ValueKind == JsonValueKind.String ? ReadText(item) : throw Invalid("\"managers\" must contain strings"));
            }
        }

        return managers.Count > 0 ? managers : throw Invalid("it contains no managers");
    }

    private static string GetText(JsonElement root, string property) =>
        root.TryGetProperty(property, out JsonElement value) && value.ValueKind == JsonValueKind.String
            ? ReadText(value)
            : throw Invalid($"the string property \"{property}\" is missing");

    private static string ReadText(JsonElement text)
    {
        try
        {
            return text.GetString()!;
        }
        catch (InvalidOperationException)
        {
            throw Invalid("it contains invalid characters");
        }
    }

    private static ByteString GetBytes(JsonElement root, string property) => ByteString.CopyFromUtf8(GetText(root, property));

    private static SwarmException Invalid(string problem) => new(SwarmErrorCode.InvalidArgument, problem);
}
