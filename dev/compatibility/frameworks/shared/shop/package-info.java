/** The beans that complete the samples of docs/frameworks.md, and the commands with which FrameworksIT drives them. */
@NullMarked
package shop;

import org.jspecify.annotations.NullMarked;
