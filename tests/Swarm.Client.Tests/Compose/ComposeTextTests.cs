// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Compose.Tests;

/// <summary>Tests the formats of individual values.</summary>
public sealed class ComposeTextTests
{
    [Theory]
    [InlineData("0440", 288U)]
    [InlineData("0o440", 288U)]
    [InlineData("288", 288U)]
    [InlineData("0", 0U)]
    public void ParseMode_OctalOrDecimal_IsTheSame(string text, uint mode) =>
        Assert.Equal(mode, ComposeText.ParseMode(text, ComposeText.MaxPermissions));

    [Theory]
    [InlineData("0999")]
    [InlineData("4444")]
    [InlineData("rw")]
    [InlineData("")]
    public void ParseMode_AnotherText_IsRejected(string text) =>
        MessageAssert.Mentions(
            Assert.Throws<SwarmException>(() => ComposeText.ParseMode(text, ComposeText.MaxPermissions)).Message,
            "octal",
            "0440"
        );
}
